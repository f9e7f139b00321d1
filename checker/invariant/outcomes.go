package invariant

import (
	"encoding/binary"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// Outcomes compares what callers get with the bytes that were accepted, the replies that were read, and the grants that
// were committed.
//
// It does not judge the release of a token that the client may release by itself as well: a reply to one R says nothing
// about the other.
type Outcomes struct {
	finding
	clients [trace.MaxClients]client
}

// client is what is known of a client.
type client struct {
	conn      trace.ConnID // whose replies count; 0: none
	calls     []call
	attempts  []attempt
	orphans   []uint64 // tokens of grants that were read and that no caller got
	unmatched int64    // the last step in which a reply to no call was read
}

// call is an operation without an outcome.
type call struct {
	op    trace.OpID
	frame byte // of its request: 'A' or 'R'; 0: it is a Close
	key   int16
	id    uint64       // the number of the owner, once there is one; the token
	conn  trace.ConnID // on which the request was written last
	sent  bool         // a byte of it was accepted

	reply   byte // that was read: its letter, token and lease. 0: none
	token   uint64
	lease   uint32
	dropped bool // perhaps: the reply came after one to no call, in the same step
}

// attempt is what became of an owner.
type attempt struct {
	number uint64
	sent   bool   // a byte of its frame was accepted
	forged bool   // the service sent a forged reply that names it
	token  uint64 // that was granted; 0: none
}

func (o *Outcomes) Reset(Config) {
	o.failure = nil
	for i := range o.clients {
		c := &o.clients[i]
		*c = client{calls: c.calls[:0], attempts: c.attempts[:0], orphans: c.orphans[:0]}
	}
}

func (o *Outcomes) Wants(kind trace.Kind) bool {
	switch kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CloseCalled, trace.OutcomeReached, trace.DialStarted,
		trace.FrameWritten, trace.FrameSent, trace.ReplyRead, trace.ConnClosed, trace.ConnEnded, trace.ClientCrashed,
		trace.ReplyForged, trace.LockGranted, trace.RunEnded:
		return true
	}
	return false
}

func (o *Outcomes) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.ReplyForged, trace.LockGranted:
		if e.Owner.Client == trace.None {
			return
		}
		a := o.clients[e.Owner.Client].attempt(e.Owner.N)
		if e.Kind == trace.ReplyForged {
			a.forged = true
		} else {
			a.token = e.Token
		}
	case trace.RunEnded:
		for i := range o.clients {
			for _, k := range o.clients[i].calls {
				o.fail(e, NeverSettled, trace.AcquireCalled, "the %s has no outcome",
					trace.OperationText(int16(i), k.op))
			}
		}
	case trace.OutcomeReached:
		o.settle(e, &o.clients[e.Client])
	default:
		c := &o.clients[e.Client]
		if e.Kind == trace.FrameWritten && e.Frame == 'A' && c.attempt(e.Owner.N).sent {
			o.fail(e, OwnerSentAgain, trace.FrameSent, "a byte of this owner was accepted before")
		}
		c.observe(e)
	}
}

func (c *client) observe(e *trace.Event) {
	switch e.Kind {
	case trace.AcquireCalled:
		c.calls = append(c.calls, call{op: e.Op, frame: 'A', key: e.Key})
	case trace.ReleaseCalled:
		k := call{op: e.Op, frame: 'R', key: e.Key, id: e.Token}
		for i := range c.calls {
			if other := &c.calls[i]; other.frame == 'R' && other.key == k.key && other.id == k.id {
				k.conn = other.conn // they share one R
			}
		}
		c.calls = append(c.calls, k)
	case trace.CloseCalled:
		c.calls = append(c.calls, call{op: e.Op})
		c.conn = 0 // a closed client reads nothing more
	case trace.DialStarted:
		c.conn = e.Conn
	case trace.ConnClosed, trace.ConnEnded:
		if c.conn == e.Conn {
			c.conn = 0
		}
	case trace.ClientCrashed:
		c.conn, c.calls = 0, c.calls[:0]
	default:
		c.frame(e)
	}
}

// frame takes a frame that the client writes or reads, or of which a byte was accepted.
func (c *client) frame(e *trace.Event) {
	if e.Kind == trace.FrameSent && e.Frame == 'A' {
		c.attempt(e.Owner.N).sent = true
	}
	if e.Kind == trace.ReplyRead && c.conn != e.Conn {
		return
	}
	matched := false
	for i := range c.calls {
		k := &c.calls[i]
		if e.Kind == trace.FrameWritten && e.Frame == 'A' && k.op == e.Op {
			k.id = e.Owner.N
		}
		switch {
		case !k.concerns(e):
		case e.Kind == trace.FrameWritten:
			k.conn, k.reply = e.Conn, 0
		case k.conn != e.Conn:
		case e.Kind == trace.FrameSent:
			k.sent = true
		case k.reply == 0:
			k.reply, k.token, k.lease, k.dropped = e.Frame, e.Token, e.Lease, c.unmatched == e.Step
			matched = true
		}
	}
	if e.Kind == trace.ReplyRead && !matched && settles(e.Frame) {
		c.unmatched = e.Step
		if e.Frame == 'A' {
			c.orphans = append(c.orphans, e.Token)
		}
	}
}

// concerns reports whether a frame is the request of a call or a reply to it.
func (k *call) concerns(e *trace.Event) bool {
	switch e.Frame {
	case 'A', 'T', 'B':
		return k.frame == 'A' && k.key == e.Key && e.Owner == trace.Owner{Client: e.Client, N: k.id}
	case 'R', 'N':
		return k.frame == 'R' && k.key == e.Key && k.id == e.Token
	}
	return false
}

// outcomes are what the replies say, by their letters.
var outcomes = [...]trace.Outcome{'A': trace.Granted, 'T': trace.TimedOut, 'B': trace.Busy, 'R': trace.Released,
	'N': trace.NotFound}

// settles reports whether a reply with this letter settles a request.
func settles(frame byte) bool { return int(frame) < len(outcomes) && outcomes[frame] != 0 }

func (o *Outcomes) settle(e *trace.Event, c *client) {
	at := slices.IndexFunc(c.calls, func(k call) bool { return k.op == e.Op })
	if at < 0 {
		o.fail(e, SettledTwice, trace.OutcomeReached, "it has an outcome, or was never called")
		return
	}
	k := c.calls[at]
	c.calls = slices.Delete(c.calls, at, at+1)
	if k.frame == 'R' && slices.Contains(c.orphans, k.id) {
		return
	}
	definite := slices.Contains(outcomes[:], e.Outcome)
	switch {
	case k.reply == 0 && definite:
		o.fail(e, NoSuchReply, trace.FrameWritten, "no reply to it was read")
	case k.reply != 0 && (definite || !k.dropped) &&
		(outcomes[k.reply] != e.Outcome || k.reply == 'A' && (k.token != e.Token || k.lease != e.Lease)):
		o.fail(e, ReplyIgnored, trace.ReplyRead, "its reply was read: %s, lease %d ms",
			(&trace.Event{Kind: trace.ReplyRead, Frame: k.reply, Key: k.key, Token: k.token}).Label(), k.lease)
	case k.sent && e.Outcome == trace.NotSent:
		o.fail(e, NotSentAfterByte, trace.FrameSent, "a byte of it was accepted")
	}
	if k.frame != 'A' || !definite {
		return
	}
	switch a := c.attempt(k.id); {
	case a.forged:
	case e.Outcome == trace.Granted && a.token != e.Token:
		o.fail(e, NotCommitted, trace.LockGranted, "the service granted it token %s", trace.NumberText(a.token))
	case e.Outcome != trace.Granted && a.token != 0:
		o.fail(e, DeniedAfterGrant, trace.LockGranted, "the service granted it token %s", trace.NumberText(a.token))
	}
}

// attempt finds an owner. The latest ones are asked for most.
func (c *client) attempt(number uint64) *attempt {
	for i := len(c.attempts) - 1; i >= 0; i-- {
		if c.attempts[i].number == number {
			return &c.attempts[i]
		}
	}
	c.attempts = append(c.attempts, attempt{number: number})
	return &c.attempts[len(c.attempts)-1]
}

func (o *Outcomes) CopyFrom(src Monitor) {
	from := src.(*Outcomes)
	o.failure = from.failure
	for i := range o.clients {
		c, s := &o.clients[i], &from.clients[i]
		*c = client{s.conn, append(c.calls[:0], s.calls...), append(c.attempts[:0], s.attempts...),
			append(c.orphans[:0], s.orphans...), s.unmatched}
	}
}

// AppendState implements Monitor. It leaves out attempts that are settled, so that a search does not tell apart what
// matters no more. The connections of calls are in the state of the client.
func (o *Outcomes) AppendState(_ clock.Time, dst []byte) []byte {
	for i := range o.clients {
		c := &o.clients[i]
		dst = append(appendFlags(dst, o.failure != nil, c.conn != 0), byte(len(c.calls)), byte(len(c.orphans)))
		for i := range c.calls {
			k := &c.calls[i]
			dst = appendFlags(append(dst, k.frame, byte(k.key), k.reply), k.sent, k.dropped)
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(k.op)), k.id)
			if k.frame == 'A' && k.id != 0 {
				a := c.attempt(k.id)
				dst = binary.AppendUvarint(appendFlags(dst, a.sent, a.forged), a.token)
			}
		}
		for _, token := range c.orphans {
			dst = binary.AppendUvarint(dst, token)
		}
	}
	return dst
}
