package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file checks where and when a client dials. A dial shows what a client has made of a frame only if it has one
// connection at a time. In a pool, the dial may be for any other place.

// checkAddress forbids dialing an address that is not configured. The client can have got it only from an M or L.
func checkAddress(v *check.View, latest *hint) {
	if v.Event.Node != trace.None {
		return
	}
	var others rule.Set
	if latest.frame.Frame == wire.OpNotice {
		others = rule.Notice.Set()
	}
	v.FailAll(rule.Moved, others, facts.MarkOfKind(trace.ReplyRead), "that address is not configured")
}

// mayDialForOther reports whether the dial in the current event may have been decided before the latest frame was read,
// because a thread was held up, or is not the client's usual one. Nor has a client shown how many connections it keeps
// before it has had the time to dial them all.
func mayDialForOther(v *check.View) bool {
	return v.HasSlack() && (v.RecentDelay() > 0 || !v.HasReacted(v.FirstDialAt)) || v.Shutdown.Called
}

// hint requires the next dial to go to the node that an M or L has named (moved, notice). That is judged only if the
// client is calm, or the node has served it before. Otherwise the hint may be one of a chain, which may be a cycle.
type hint struct {
	given bool
	node  int16
	addr  int        `state:"report"` // the index of the address by which the frame has named the node
	frame facts.Mark `state:"neutral: its kind of frame is encoded"`
	at    facts.Moment

	others rule.Set `state:"report"` // the further rules that require the client to keep the hint
}

func (k *hint) observe(v *check.View, d *disturbance) {
	e := v.Event
	if k.given && k.isVoidedBy(v, d) {
		k.given = false
	}

	switch {
	case e.Kind == trace.ReplyRead && v.Conn != nil && (e.Frame == wire.OpMoved || e.Frame == wire.OpNotice):
		node := v.NodeNamedBy(e)
		served := !d.troubled || v.Conn.Proven && v.Conn.IsUsable() && !v.Conn.Tainted && d.isQuiet(v)
		given := served && v.Request == nil && node != trace.None && node != v.Conn.Node
		*k = hint{given: given, node: node, addr: v.AddrNamedBy(e), frame: facts.MarkOf(e), at: v.Now()}
	case e.Kind == trace.ReplyRead && k.given && keepsHint(e):
		k.others = rule.Backoff.Set()
	case e.Kind == trace.DialStarted && k.given:
		k.given = false
		k.checkDial(v)
	}
}

// isVoidedBy reports whether the current event leaves open what the client does with the hint.
func (k *hint) isVoidedBy(v *check.View, d *disturbance) bool {
	switch e := v.Event; {
	case v.MayHavePassed(k.at, v.Traits.ShortestTimeout):
		return true
	case d.fresh && !v.HasReacted(k.at):
		return true // The client may give up the connection before it reads the hint.
	case e.Kind == trace.AcquireCalled, e.Kind == trace.ReleaseCalled:
		return v.UsableConns() == 0 // A pool that grows with its calls may dial for this one, and has not shown yet.
	case e.Kind == trace.ReplyRead:
		// A node that still answers has shown the hint to be wrong, and an E may make the client forget it.
		return v.Request != nil || e.Frame == wire.OpError && !keepsHint(e)
	}
	return false
}

// keepsHint reports whether e has one of the two errors that must leave the hint alone.
func keepsHint(e *trace.Event) bool {
	code := facts.ErrorCode(e)
	return code != "" && code != wire03.CodeNoLeader
}

func (k *hint) checkDial(v *check.View) {
	if v.MostConns > 1 || v.UsableConns() > 0 || mayDialForOther(v) {
		return
	}
	tested := rule.Moved
	if k.frame.Frame == wire.OpNotice {
		tested = rule.Notice
	}
	if v.Event.Node == k.node {
		v.Count(tested)
	} else {
		v.FailAll(tested, k.others, k.frame, "%s", v.HintText(k.frame, k.addr))
	}
}

func (k *hint) encode(e *facts.Encoder) {
	e.Flags(k.given)
	if k.given {
		e.Uints(uint64(k.node), uint64(k.frame.Frame))
		e.Timer(k.at, e.Traits.ShortestTimeout)
	}
}

// pause forbids a dial at the very moment of an error that requires a back-off (backoff). Any pause will do. A client
// that has a connection to each node may back off from each separately.
type pause struct {
	owed     bool
	node     int16
	error    facts.Mark   `state:"report"`
	at       facts.Moment `state:"derived: owed, which ends when time passes"`
	siblings bool         // the client has had two connections to one node at once
}

func (k *pause) observe(v *check.View, d *disturbance) {
	e := v.Event
	// Something else may make the client dial at that moment.
	isCall := e.Kind == trace.AcquireCalled || e.Kind == trace.ReleaseCalled
	if k.owed && (d.fresh || isCall) && v.Reading == k.at.Reading {
		k.owed = false
	}

	switch {
	case e.Kind == trace.ReplyRead && v.Conn != nil && v.Request == nil && facts.ErrorCode(e) != "":
		k.owed = v.Conn.IsUsable() && !v.Conn.Tainted && d.isQuiet(v) && !v.IsTimerDue()
		k.node, k.error, k.at = v.Conn.Node, facts.MarkOf(e), v.Now()
	case e.Kind == trace.DialStarted:
		sibling := func(conn *facts.Conn) bool { return conn.Node == e.Node && conn.IsUsable() }
		k.siblings = k.siblings || facts.First(v.Conns, sibling) != nil
		if k.owed && (v.MostConns == 1 && v.UsableConns() == 0 || e.Node == k.node && !k.siblings) {
			k.owed = false
			k.checkDial(v)
		}
	}
}

func (k *pause) checkDial(v *check.View) {
	switch {
	case v.Reading != k.at.Reading:
		v.Count(rule.Backoff)
	case !mayDialForOther(v):
		v.Fail(rule.Backoff, k.error, "that is at the very moment of %v, after which the client must pause", k.error)
	}
}

func (k *pause) encode(e *facts.Encoder) {
	e.Flags(k.owed, k.siblings)
	if k.owed {
		e.Uints(uint64(k.node))
		e.Timer(k.at, 0)
	}
}

// pace forbids trying again and again without a pause (paced). A dial is hasty if it comes at the moment at which a
// connection goes down, and less than hastyWithin after the dial before it. A client may make so many in a row that it
// tries each address twice, and hastyMax more.
type pace struct {
	hasty    int        // how many dials in a row were hasty, without a call or a return between them
	dialedAt trace.Time // on the simulator's clock, which never stands still
	downAt   trace.Time
	wentDown bool // a connection has gone down since the latest dial
}

const (
	hastyWithin = 10 * trace.Millisecond
	hastyMax    = 64
)

func (k *pace) observe(v *check.View) {
	switch e := v.Event; e.Kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.OutcomeReached:
		k.hasty = 0
	case trace.ConnClosed, trace.ConnEnded:
		k.wentDown, k.downAt = true, e.At
	case trace.DialStarted:
		k.checkDial(v)
	case trace.FrameWritten:
		checkRetry(v)
	}
}

// checkRetry holds a client that keeps its connections after an error reply to a pace, too. It may get around all nodes
// once without a pause.
func checkRetry(v *check.View) {
	call := v.Call
	if call != nil && v.RejectionsInARow(call) > trace.MaxNodes && !call.Tainted && !v.IsShared(call) {
		v.FailAll(facts.MostSpecific(call.ReplyRules), rule.Paced.Set(), call.Reply,
			"the call was rejected %d times in a row, and sent again without a pause", v.RejectionsInARow(call))
	}
}

func (k *pace) checkDial(v *check.View) {
	now := v.Event.At
	hasty := k.wentDown && now == k.downAt && now-k.dialedAt < hastyWithin && !v.Shutdown.Called
	if v.UsableConns() < v.MostConns { // The dial replaces a connection.
		v.Count(rule.Paced)
	}
	k.dialedAt, k.wentDown = now, false
	if !hasty {
		k.hasty = 0
		return
	}
	if k.hasty++; k.hasty > hastyMax+2*len(v.Addrs) {
		v.Fail(rule.Paced, facts.MarkOfKind(trace.DialStarted),
			"the client has dialed %d times in a row without a pause, and more often than once in %s", k.hasty,
			trace.Span(hastyWithin))
		k.hasty = 0
	}
}
