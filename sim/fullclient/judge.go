package fullclient

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/probe"
	"ticketing/sim"
	"ticketing/sim/clock"
	"ticketing/sim/fullclient/world"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/reference"
)

// violation is a property that is violated, when that showed, and why.
type violation struct {
	property string
	at       int64
	step     int
	facts    []string
}

func violated(property string, at model.Stamp, format string, args ...any) *violation {
	return &violation{property: property, at: at.At, facts: strings.Split(fmt.Sprintf(format, args...), "\n")}
}

func judge(r *world.Report) sim.Result {
	res := sim.Result{Verdict: sim.Pass, Ops: int64(len(r.History.Ops))}
	var hits probe.Counts
	for range r.LeaderChanges {
		hits.Hit(coverage.LeaderChange)
	}
	for range r.LeaseExpiries {
		hits.Hit(coverage.LeaseExpiry)
	}

	v, sent := judgeWorld(r), map[uint64]bool{}
	for i := range r.Clients {
		res.Steps += int64(len(r.Clients[i].Steps))
		if v == nil {
			v = replay(r, i, sent, &hits)
		}
	}
	if v == nil {
		v = judgeCommits(r, sent)
	}
	h := checker.Check(&r.History)
	res.Summarize(r.Length, &r.History, &h, &hits)
	if v == nil && h.Verdict != checker.Pass {
		v = &violation{property: cmp.Or(h.Property, h.Verdict.String()), at: h.At, facts: h.Evidence}
	}
	if v != nil {
		res.Verdict, res.Property, res.Evidence = sim.Violation, v.property, v.facts
		res.At, res.Step = clock.Time(v.at), int64(v.step)
	}
	return res
}

// judgeWorld returns the first thing that the world itself saw.
func judgeWorld(r *world.Report) *violation {
	for _, e := range r.Events {
		if e.Property != "" {
			return violated(e.Property, e.At, "%s", e.Text)
		}
	}
	return nil
}

// replayed is a client whose core takes its steps again, in step with the specification.
type replayed struct {
	*world.Client
	core     *reference.Lockstep
	sent     map[uint64]bool // owners of acquires that may have left, by the inputs of the core
	conns    map[demux.Generation]*conn
	acquires map[demux.OpID]bool
	written  map[uint64]bool   // hashes of the writes that the core asked for
	grants   map[uint64]uint32 // leases by token
	outcomes map[string]int    // of acquires
}

// conn is what the inputs of a core say of a connection.
type conn struct {
	opened, writing, closed bool
	greeted                 bool   // the write of the handshake has ended
	data                    []byte // of the last write
}

// replay judges the steps of a client: by the specification, by the duties of a driver, and by time. It adds to sent.
func replay(r *world.Report, i int, sent map[uint64]bool, hits *probe.Counts) *violation {
	c := &replayed{Client: &r.Clients[i], sent: sent,
		conns: map[demux.Generation]*conn{}, acquires: map[demux.OpID]bool{},
		written: map[uint64]bool{}, grants: map[uint64]uint32{}, outcomes: map[string]int{}}
	core, err := demux.New(c.Core)
	if err != nil {
		panic(err)
	}
	core.SetProbes(hits)
	specified, err := reference.New(c.Core)
	if err != nil {
		panic(err)
	}
	c.core = reference.NewLockstep(core, specified)
	for k := range c.Steps {
		if v := c.step(&c.Steps[k]); v != nil {
			v.step = k + 1
			return v
		}
	}
	end := model.Stamp{}
	if len(c.Steps) > 0 {
		end = c.Steps[len(c.Steps)-1].At
	}
	for gen, conn := range c.conns {
		if !conn.closed {
			return violated(sim.ClientDriver, end, "connection %d of client %d never ended for its core", gen, i)
		}
	}
	for _, write := range c.Writes {
		if !c.written[write] {
			return violated(sim.ClientDriver, end, "client %d wrote something that its core did not ask for", i)
		}
	}
	return c.judgeReported(&r.History, i, end)
}

func (c *replayed) step(s *world.Step) *violation {
	if due := c.core.Deadline(); s.Now > due {
		return violated(sim.ClientDriver, s.At, "the deadline was at %d ns, the next step at %d ns", due, s.Now)
	}
	if why := c.input(&s.Input); why != "" {
		return violated(sim.ClientDriver, s.At, "%s: %s", reference.FormatInput(&s.Input), why)
	}
	for _, e := range c.core.Step(s.Now, &s.Input) {
		switch e.Kind {
		case demux.EffectDial:
			c.conns[e.Gen] = &conn{}
		case demux.EffectWrite:
			c.conns[e.Gen].writing, c.conns[e.Gen].data = true, bytes.Clone(e.Data)
			c.written[world.Hash(e.Data)] = true
		case demux.EffectComplete:
			if c.acquires[e.Op] {
				c.outcomes[e.Outcome.String()]++
			}
			if e.Outcome == demux.Granted {
				c.grants[e.Token] = e.Lease
			}
		}
	}
	if d := c.core.Divergence(); d != nil {
		return violated(sim.Divergence, s.At, "%v", d)
	}
	return nil
}

// input returns which duty of a driver an input violates (demux.Core).
func (c *replayed) input(in *demux.Input) string {
	if in.Kind == demux.InputAcquire {
		c.acquires[in.Op] = true
	}
	if in.Gen == 0 {
		return ""
	}
	n := c.conns[in.Gen]
	switch {
	case n == nil:
		return "the core has not dialled this connection"
	case n.closed:
		return "the connection had ended"
	case in.Kind == demux.InputOpened && n.opened:
		return "the connection was open"
	case in.Kind == demux.InputReceived && !n.opened:
		return "the connection was not open"
	case in.Kind == demux.InputWrote && !n.writing:
		return "the core had not asked for a write"
	case in.Kind == demux.InputClosed && n.writing:
		return "the end of a write is missing"
	}
	if in.Kind == demux.InputWrote && n.greeted {
		c.wrote(n.data, in.N)
	}
	n.greeted = n.greeted || in.Kind == demux.InputWrote
	n.opened = n.opened || in.Kind == demux.InputOpened
	n.writing = n.writing && in.Kind != demux.InputWrote
	n.closed = in.Kind == demux.InputClosed
	return ""
}

// wrote notes which acquires of a write may have left: those of which a byte is among the first n.
func (c *replayed) wrote(data []byte, n int) {
	for at := 0; at < min(n, len(data)); {
		var m wire.Message
		size, err := wire.ParseRequest(data[at:], &m)
		if size == 0 {
			panic(fmt.Sprint("the core wrote an invalid frame: ", err))
		}
		if m.Op == wire.OpAcquire {
			c.sent[m.Owner] = true
		}
		at += size
	}
}

// judgeReported compares what callers got with what the core of client i decided.
func (c *replayed) judgeReported(h *model.History, i int, end model.Stamp) *violation {
	for k := range h.Ops {
		op := &h.Ops[k]
		if op.Kind != model.Acquire || int(op.Client) != i {
			continue
		}
		if lease, ok := c.grants[op.Token]; op.Outcome == model.Granted && (!ok || lease != op.Lease) {
			return violated(sim.ClientReports, op.Return, "the core has no such grant\n%s", history.Describe(h, k))
		}
		c.outcomes[op.Outcome.String()]--
	}
	for _, outcome := range []string{"granted", "timed-out", "indeterminate"} {
		if n := c.outcomes[outcome]; n != 0 {
			return violated(sim.ClientReports, end, "%d more acquires of client %d are %s than callers know",
				n, i, outcome)
		}
	}
	return nil
}

// judgeCommits compares what the service committed with what was sent, and with what callers got.
func judgeCommits(r *world.Report, sent map[uint64]bool) *violation {
	type grant struct {
		key   string
		token uint64
	}
	granted, released := map[grant]uint32{}, map[grant]bool{}
	for _, c := range r.Commits {
		switch {
		case c.Released:
			released[grant{c.Key, c.Token}] = true
		case !sent[c.Owner]:
			return violated(sim.ClientDriver, c.At, "acquire %d was granted, but not sent, or sent twice", c.Owner)
		default:
			sent[c.Owner] = false
			granted[grant{c.Key, c.Token}] = c.Lease
		}
	}
	for i := range r.History.Ops {
		op := &r.History.Ops[i]
		g := grant{r.History.Keys[op.Key], op.Token}
		if lease, ok := granted[g]; op.Outcome == model.Granted && (!ok || lease != op.Lease) {
			return violated(sim.ClientReports, op.Return, "the service has no grant\n%s", history.Describe(&r.History, i))
		}
		if op.Outcome == model.Released && !released[g] {
			return violated(sim.ClientReports, op.Return, "the service released nothing\n%s", history.Describe(&r.History, i))
		}
	}
	return nil
}
