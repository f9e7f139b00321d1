package policy

import (
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file checks where the core dials (rules one-hint and proven), and when (rule pacing).

// hint follows the leader hint. An M or L gives one, which the next dial has to follow. A later frame may revoke it.
// The core then returns to the node of a proven connection, so if it goes to that of the hint instead, it has not
// forgotten.
type hint struct {
	given, revoked bool
	node           int16
	addr           int        `state:"report"` // the index of the address by which that node was named
	frame          facts.Mark `state:"report"` // the frame that has given or revoked it

	named    uint8 // a bit for each node that was named, even in a frame that the core need not have read
	followed bool  // the latest dial may have followed a hint
}

func (k *hint) observe(v View) {
	switch e := v.Event; {
	case e.Kind == trace.ReplyRead && v.Conn != nil:
		k.observeFrame(v)
	case e.Kind == trace.DialStarted && e.Node != trace.None:
		k.checkDial(v)
		k.named &= 1 << e.Node
		*k = hint{named: k.named, followed: k.named != 0}
	case v.GoesDown(e):
		// A chain of hints may be a cycle, so a hint is good for one dial.
		k.given = k.given && (!k.followed || v.Conn.Proven)
		if v.Conn.Tainted || mayMissInput(v) && k.frame.Step == e.Step {
			k.given, k.revoked = false, false
		}
	}
}

func (k *hint) observeFrame(v View) {
	e := v.Event
	if facts.ErrorCode(e) == wire03.CodeNoLeader {
		k.revoke(v)
	}
	if e.Frame != wire.OpMoved && e.Frame != wire.OpNotice {
		return
	}
	node := v.NodeNamedBy(e)
	if node == trace.None {
		return // An address that is not configured is no hint, and leaves an older one in force.
	}

	k.named |= 1 << node
	switch {
	case node == v.Conn.Node && e.Frame == wire.OpNotice: // The node says that it leads.
		k.revoke(v)
	case node == v.Conn.Node || !mustRead(v, v.Conn):
		k.given, k.revoked = false, false
	default:
		k.given, k.revoked, k.node, k.frame = true, false, node, facts.MarkOf(e)
		k.addr = v.AddrNamedBy(e)
	}
}

func (k *hint) revoke(v View) {
	if k.given && v.Conn.Proven && mustRead(v, v.Conn) {
		k.revoked, k.frame = true, facts.MarkOf(v.Event)
	}
	k.given = false
}

func (k *hint) checkDial(v View) {
	if k.given || k.revoked {
		v.Exercise(rule.OneHint)
	}
	switch node := v.Event.Node; {
	case k.given && node != k.node:
		v.Fail(rule.OneHint, k.frame, "%s", v.HintText(k.frame, k.addr))
	case k.revoked && node == k.node && !v.Shutdown.Called: // Close moves on from a silent node to the next address.
		v.Fail(rule.OneHint, k.frame, "the address %s was named in a hint, but %v has revoked that",
			trace.Quote([]byte(v.View.Addrs[k.addr])), k.frame)
	}
}

func (k *hint) encode(e *facts.Encoder) {
	e.Flags(k.given, k.revoked, k.followed && facts.First(e.Conns, func(conn *facts.Conn) bool {
		return !conn.Down && !conn.Proven
	}) != nil)
	e.Uints(uint64(k.named))
	if k.given || k.revoked {
		e.Uints(uint64(k.node))
	}
}

// shortest returns the least that jitter leaves of a back-off (rule pacing in client/POLICY.md).
func shortest(v View, backoff trace.Time) trace.Time {
	if v.Jitter != 0 {
		return backoff / 2
	}
	return backoff
}

// capsOf returns the least and the most that the back-offs of a core grow to.
func capsOf(o *demux.Options) (least, most trace.Time) {
	b := &o.Backoff
	caps := []trace.Time{b.Moved.Cap, b.NoLeader.Cap, b.NotActive.Cap, b.Auth.Cap, b.Broken.Cap, b.Lost.Cap, b.Own.Cap}
	return slices.Min(caps), max(slices.Max(caps), o.DialSpacing)
}

// backoff forbids a dial during the back-off for an error.
type backoff struct {
	until facts.Moment
	span  trace.Time `state:"report"`
	error facts.Mark `state:"report"`
}

func (k *backoff) observe(v View) {
	switch e := v.Event; {
	case e.Kind == trace.ReplyRead && e.Frame == wire.OpError && mustRead(v, v.Conn):
		span := shortest(v, baseOf(v, facts.ErrorCode(e)))
		*k = backoff{until: v.Now().Add(span), span: span, error: facts.MarkOf(e)}
		if span > 0 {
			v.Exercise(rule.Pacing)
		}
	case mayMissInput(v) && k.error.Step == e.Step:
		*k = backoff{}
	case e.Kind == trace.DialStarted && !v.MayHavePassed(k.until, 0):
		v.Fail(rule.Pacing, k.error, "that is %s after %v, after which the core must pause for %s",
			trace.Span(v.Highest-k.until.Reading+k.span), k.error, trace.Span(k.span))
	}
}

// baseOf returns the first back-off after the error with a code. It returns 0 for an unknown one.
func baseOf(v View, code string) trace.Time {
	switch code {
	case wire03.CodeNoLeader:
		return v.Backoff.NoLeader.Base
	case wire03.CodeNotActive:
		return v.Backoff.NotActive.Base
	case wire03.CodeAuthFailed:
		return v.Backoff.Auth.Base
	}
	return 0
}

func (k *backoff) encode(e *facts.Encoder) { e.Timer(k.until, 0) }

// dialBurst is how many dials may come sooner than the pace, while a back-off grows.
const dialBurst = 64

// pace requires the dials to level off at the lowest cap of a back-off, while no node serves the core.
//
// It keeps a token bucket in the form of a single time: that by which all dials so far would have been made at that
// pace. The core is too fast once it lies too far in the future.
type pace struct {
	paidBy trace.Time `state:"unused: dozens of dials"`
}

func (k *pace) observe(v View, cause *closeCause) {
	switch e := v.Event; {
	case e.Kind == trace.ReplyRead && v.Request != nil && !v.Request.IsLeaderCheck():
		k.paidBy = 0
	case v.GoesDown(e) && (v.Conn.Admitted && !v.Conn.Used || isLeftByCaller(v, cause)):
		k.paidBy = 0 // The node has not failed the core.
	case e.Kind == trace.DialStarted && !v.Shutdown.Called && v.Reading == v.Highest:
		// Close keeps every back-off at its minimum, and while the clock catches up, no time passes for the bucket.
		least, _ := capsOf(v.Options)
		every := max(shortest(v, least), v.DialSpacing)
		k.paidBy = max(k.paidBy, v.Highest) + every
		if k.paidBy-v.Highest > dialBurst*every {
			k.paidBy = 0
			v.Fail(rule.Pacing, facts.MarkOfKind(trace.DialStarted),
				"no node serves the core, and it has dialed %d times more often than once in %s",
				dialBurst, trace.Span(every))
		}
	}
}

// isLeftByCaller reports whether the connection goes down because a caller has given up a request on it.
func isLeftByCaller(v View, cause *closeCause) bool {
	return cause.byCaller && cause.conn == v.Event.Conn
}

// checkDials requires a core without any connection to dial within its longest back-off, if it has something to send.
func checkDials(v View, l *lane) {
	if len(v.Conns) > 0 || hasStopped(v) {
		return
	}
	_, longest := capsOf(v.Options)
	if !v.HasPassed(v.EndedAt, longest) {
		return
	}
	for i := range v.Calls {
		if call := &v.Calls[i]; call.NeedsRequest() && !call.Tainted && v.HasPassed(call.Start, longest) {
			v.Omit(rule.Pacing, v.EventOf(&call.Called), facts.MarkOfKind(trace.DialStarted),
				"the core has no connection, and does not dial within its longest back-off of %s", trace.Span(longest))
		}
	}

	// This may run long after the dial was due, and the orphan must still have been in the lane then.
	overdueFor := v.Running - v.EndedAt.Running - longest
	for i := range l.orphans {
		o := &l.orphans[i]
		if o.required && !v.MayHavePassed(o.arrivedAt, v.LaneTimeout+overdueFor) {
			l.omit(v, o, "the core does not dial to release it")
		}
	}
}

// encodeDials encodes the timer of checkDials.
func encodeDials(e *facts.Encoder, o *demux.Options) {
	if len(e.Conns) == 0 {
		_, longest := capsOf(o)
		e.Timer(e.EndedAt, longest)
	}
}

// search bounds how many connections in a row may end at other nodes while the leader is reachable: one for each
// address, one for the hint that each may give, and a few for nodes that worked before.
type search struct {
	tries int
	since facts.Moment // the start of the healthy period
}

func (k *search) observe(v View, cause *closeCause) {
	e, conn := v.Event, v.Conn
	if e.Kind == trace.FrameWritten && k.tries > 0 && v.Call != nil && conn.Node == v.Server.Leader() {
		v.Exercise(rule.Proven)
		*k = search{}
	}
	if !v.GoesDown(e) {
		return
	}
	if conn.Node == v.Server.Leader() || k.since != v.Health.Since {
		*k = search{since: v.Health.Since}
	}
	astray := conn.Node != v.Server.Leader() && conn.Node != trace.None && !conn.Tainted
	if !astray || v.Health.Since == facts.Never || v.Shutdown.Called || isLeftByCaller(v, cause) {
		return
	}

	k.tries++
	if k.tries > 2*len(v.View.Addrs)+4 {
		v.Fail(rule.Proven, conn.Dial,
			"the leader is reachable, but the last %d connections all went to other nodes", k.tries)
		*k = search{}
	}
}
