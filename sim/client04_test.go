package sim_test

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/model/wire04"
	"ticketing/sim/adapter"
)

// The timers of a client04.
const (
	pause04    = 100 * trace.Millisecond // before a dial, and before a call is sent again
	patience04 = 2 * trace.Second        // for a dial, and for a call beyond its wait
)

// A client04 is a small client for wire 0.4. It keeps a connection to every node, and tries the nodes in turn.
type client04 struct {
	bug     string // the rule that it breaks, if any
	setup   *adapter.Setup
	now     trace.Time
	links   []link04 // one for each node
	calls   []*call04
	leader  int
	turn    int // the node that it has last tried without a hint
	moves   int // how many M it has read
	dials   trace.ConnID
	effects []adapter.Effect
}

type link04 struct {
	conn    trace.ConnID // 0 while there is none
	due     trace.Time   // when to dial, or to give up the handshake
	parse   wire.Parser
	in      []byte
	lastID  uint64
	writing int // bytes
}

type call04 struct {
	op       trace.OpID
	request  wire.Message
	link     *link04    // nil unless the request is in doubt
	sendAt   trace.Time // the earliest time for the next request
	deadline trace.Time
}

func adapter04(bug string) *adapter.Adapter {
	traits := trace.Traits{
		Wire: trace.Wire04, Cancel: true, ShortestTimeout: patience04,
		// It has no heartbeat, so it may stay at a frozen node for the longest wait of its wire.
		LongestTimeout: 255 * trace.Second,
	}
	return &adapter.Adapter{
		Name:   "client04",
		New:    func() adapter.Client { return &client04{bug: bug} },
		Traits: func(any) trace.Traits { return traits },
	}
}

func (c *client04) Start(now trace.Time, s *adapter.Setup) error {
	*c = client04{bug: c.bug, setup: s, now: now, links: make([]link04, len(s.Addrs))}
	return nil
}

func (c *client04) Deadline() trace.Time {
	next := trace.Never
	for _, l := range c.links {
		next = min(next, l.due)
	}
	for _, k := range c.calls {
		if next = min(next, k.deadline); k.sendAt > c.now {
			next = min(next, k.sendAt)
		}
	}
	return next
}

func (c *client04) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	c.now, c.effects = max(c.now, now), nil
	switch i := slices.IndexFunc(c.links, func(l link04) bool { return l.conn == in.Conn }); {
	case in.Kind == adapter.Acquire:
		c.call(in, wire.Message{Op: wire.OpAcquire, Wait: uint16(in.Wait / 1000), Lease: uint16(in.Lease / 1000)})
	case in.Kind == adapter.Release:
		c.call(in, wire.Message{Op: wire.OpRelease, Token: in.Token})
	case in.Kind == adapter.Cancel:
		c.giveUp(func(k *call04) bool { return k.op == in.Op })
	case i < 0:
	case in.Kind == adapter.Received:
		c.receive(&c.links[i], in.Data)
	case in.Kind == adapter.Ended:
		c.lose(&c.links[i])
	case in.Kind == adapter.Wrote && (in.Failed || in.N < c.links[i].writing):
		c.close(&c.links[i])
	case in.Kind == adapter.Wrote:
		c.links[i].writing = 0
	}
	c.giveUp(func(k *call04) bool { return k.deadline <= c.now })
	c.connect()
	c.send()
	return c.effects, nil
}

func (c *client04) call(in *adapter.Input, m wire.Message) {
	m.Key = []byte(in.Key)
	deadline := c.now + trace.Time(m.Wait)*trace.Second + patience04
	c.calls = append(c.calls, &call04{op: in.Op, request: m, sendAt: c.now, deadline: deadline})
}

func (c *client04) finish(k *call04, outcome trace.Outcome, token uint64) {
	c.effects = append(c.effects, adapter.Effect{Kind: adapter.Return, Op: k.op, Outcome: outcome, Token: token})
	c.calls = slices.DeleteFunc(c.calls, func(other *call04) bool { return other == k })
}

func (c *client04) giveUp(which func(*call04) bool) {
	for i := slices.IndexFunc(c.calls, which); i >= 0; i = slices.IndexFunc(c.calls, which) {
		if k := c.calls[i]; k.link != nil {
			c.close(k.link)
		} else {
			c.finish(k, trace.NotSent, 0)
		}
	}
}

func (c *client04) connect() {
	for i := range c.links {
		switch l := &c.links[i]; {
		case l.due > c.now:
		case l.conn != 0:
			c.close(l)
		default:
			c.dials++
			*l = link04{conn: c.dials, due: c.now + patience04, parse: wire04.ParseChallenge}
			c.effects = append(c.effects, adapter.Effect{Kind: adapter.Dial, Conn: l.conn, Addr: c.setup.Addrs[i]})
		}
	}
}

func (c *client04) close(l *link04) {
	c.effects = append(c.effects, adapter.Effect{Kind: adapter.Close, Conn: l.conn})
	c.lose(l)
}

func (c *client04) lose(l *link04) {
	*l = link04{due: c.now + pause04}
	for _, k := range slices.Clone(c.calls) {
		if k.link == l {
			c.finish(k, trace.Failed, 0)
			c.tryNextNode() // This one may take requests and never answer them.
		}
	}
}

func (c *client04) tryNextNode() {
	c.turn++
	c.leader = c.turn
}

func (c *client04) write(l *link04, m *wire.Message) {
	data := wire04.Append(nil, m)
	l.writing = len(data)
	c.effects = append(c.effects, adapter.Effect{Kind: adapter.Write, Conn: l.conn, Data: data})
}

// send writes the oldest request that is due on the first free connection from the presumed leader on.
func (c *client04) send() {
	next := slices.IndexFunc(c.calls, func(k *call04) bool { return k.link == nil && k.sendAt <= c.now })
	for i := range c.links {
		if l := &c.links[(c.leader+i)%len(c.links)]; next >= 0 && l.due == trace.Never && l.writing == 0 {
			k := c.calls[next]
			l.lastID++
			k.link, k.request.ID = l, l.lastID
			c.write(l, &k.request)
			return
		}
	}
}

func (c *client04) receive(l *link04, data []byte) {
	for l.in = append(l.in, data...); len(l.in) > 0; {
		var m wire.Message
		n, err := l.parse(l.in, &m)
		if n == 0 && err == nil {
			return
		}
		if l.in = l.in[n:]; err != nil || !c.handle(l, &m) {
			c.close(l)
		}
	}
}

// handle acts on a frame, and reports whether its connection may stay.
func (c *client04) handle(l *link04, m *wire.Message) bool {
	switch m.Op {
	case wire.OpChallenge:
		digest := wire04.Digest(c.setup.Secret, wire04.DefaultFingerprint(), m.Slot, m.Text)
		c.write(l, &wire.Message{Op: wire.OpDigest, Text: digest[:]})
		l.parse = wire04.ParseVerdict
		return true
	case wire.OpAccepted, wire.OpRefused:
		l.parse, l.due = wire04.ParseReply, trace.Never
		return m.Op == wire.OpAccepted
	case wire.OpNotice:
		return c.bug != "notice" && wire04.CheckReply(m, wire.OpNone, len(c.links)) == nil
	default: // It is the reply to a request.
	}

	if c.bug == "match" {
		m.ID = uint64(uint32(m.ID))
	}
	i := slices.IndexFunc(c.calls, func(k *call04) bool { return k.link == l && k.request.ID == m.ID })
	if i < 0 {
		return c.bug == "unmatched"
	}
	if wire04.CheckReply(m, c.calls[i].request.Op, len(c.links)) != nil {
		return c.bug == "fatal"
	}
	c.answer(c.calls[i], m)
	return true
}

var outcomes04 = map[wire.Op]trace.Outcome{
	wire.OpGranted: trace.Granted, wire.OpTimedOut: trace.TimedOut, wire.OpBusy: trace.Busy,
	wire.OpReleased: trace.Released, wire.OpNotFound: trace.NotFound,
	wire.OpIndeterminate: trace.Indeterminate, wire.OpError: trace.NotSent,
}

func (c *client04) answer(k *call04, m *wire.Message) {
	switch code := string(m.Text); {
	case m.Op == wire.OpMoved:
		// Broken nodes may name each other, so every fourth redirect leads to the next node in turn instead.
		c.leader = int(m.Slot)
		if c.moves++; c.moves%4 == 0 {
			c.tryNextNode()
		}
	case code == wire.CodeNoLeader, code == wire.CodeNotActive, m.Op == wire.OpIndeterminate && c.bug == "no-resend":
		c.leader++
	default:
		c.finish(k, outcomes04[m.Op], m.Token)
		return
	}
	k.link = nil
	if c.bug != "backoff" {
		k.sendAt = c.now + pause04
	}
}
