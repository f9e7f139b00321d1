package policy

import (
	"fmt"
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// pileMax is the number of unanswered cancelled acquires that count as a pile-up, unless MaxAcquires is small.
const pileMax = 32

// graces tracks the cancelled acquires that still await their replies on the current connection (rule cancel-grace).
// The core must close the connection at the end of either wait, and findReasons does not let it close sooner.
type graces struct {
	open   []grace
	unused wait // the cancelled acquires are the core's only requests
	pause  wait // they have piled up, so the core writes no acquire
}

type grace struct {
	facts.MatchKey
	certain bool           // no timeout raced with the cancellation; after a timeout, the core ignores it
	cancel  facts.EventRef `state:"report"`
}

// A wait is a timer of the core that runs while some condition holds. The trace may leave a doubt about the condition.
type wait struct {
	may, must           bool
	maySince, mustSince facts.Moment
}

// set records whether the condition may hold now, and whether it certainly does.
func (w *wait) set(v View, may, must bool) {
	if !w.may {
		w.maySince = v.Now()
	}
	if !w.must {
		w.mustSince = v.Now()
	}
	w.may, w.must = may, must
}

func (w *wait) mayBeOver(v View, span trace.Time) bool {
	return w.may && v.MayHavePassed(w.maySince, span)
}
func (w *wait) isOver(v View, span trace.Time) bool { return w.must && v.HasPassed(w.mustSince, span) }

func (w *wait) encode(e *facts.Encoder, span trace.Time) {
	e.Bool(w.may, w.must)
	if w.may {
		e.Timer(w.maySince, span)
	}
	if w.must {
		e.Timer(w.mustSince, span)
	}
}

func (k *graces) observe(v View) {
	switch e, call := v.Event, v.Call; {
	case v.Shutdown.Called:
	case e.Kind == trace.CloseCalled, v.GoesDown(e):
		*k = graces{open: k.open[:0]}
	case e.Kind == trace.AcquireCalled, e.Kind == trace.ReleaseCalled:
		k.unused.must = false // The call may end before its step does.
	case e.Kind == trace.CancelCalled && call != nil && !call.Release && !call.Cancelled:
		if conn := current(v); conn != nil && call.WaitsOn(conn.ID) {
			k.add(v, call)
		}
	case v.IsAnswer(e):
		if g := facts.First(k.open, func(g *grace) bool { return g.MatchKey == v.Request.MatchKey }); g != nil {
			k.pause.set(v, k.pause.may && !g.certain, false)
			k.open = facts.Remove(k.open, g)
		}
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		if k.pause.must {
			v.Fail(rule.CancelGrace, k.latestCertain().cancel, "%s, so the connection may be about to close", k.text(v))
		}
		k.pause = wait{}
	}
}

// add records the cancellation of call, whose request is in flight.
func (k *graces) add(v View, call *facts.Call) {
	v.Exercise(rule.CancelGrace)
	certain := !mayHaveTimedOut(v, call)
	k.open = append(k.open, grace{call.MatchKey, certain, facts.RefTo(v.Event)})
	k.pause.set(v, k.pause.may || isPileUp(v, len(k.open)), k.pause.must || certain && isPileUp(v, k.countCertain()))
}

func isPileUp(v View, cancelled int) bool { return 2*cancelled >= min(2*pileMax, v.MaxAcquires) }

func (k *graces) countCertain() (n int) {
	for i := range k.open {
		if k.open[i].certain {
			n++
		}
	}
	return n
}

// latestCertain returns the latest cancellation that the core has certainly handled, or nil.
func (k *graces) latestCertain() *grace {
	for i, g := range slices.Backward(k.open) {
		if g.certain {
			return &k.open[i]
		}
	}
	return nil
}

// endStep records whether the cancelled acquires are the core's only requests.
func (k *graces) endStep(v View, rs *releases) {
	conn := current(v)
	if len(k.open) == 0 || conn == nil || len(v.Calls) > 0 || rs.isBusy(v) {
		k.unused = wait{}
		return
	}
	var onConn, all int
	for i := range v.Requests {
		if req := &v.Requests[i]; !req.IsLeaderCheck() {
			all++
			if req.Conn == conn.ID {
				onConn++
			}
		}
	}
	k.unused.set(v, onConn <= len(k.open), all == k.countCertain() && len(rs.entries) == 0)
}

// mayHoldBack reports whether the core may delay call's request.
func (k *graces) mayHoldBack(call *facts.Call) bool { return !call.Release && k.pause.may }

// mayBeOver reports whether the core may close the connection to withdraw its cancelled acquires.
func (k *graces) mayBeOver(v View) bool {
	return k.pause.mayBeOver(v, v.CancelGrace) || k.unused.mayBeOver(v, v.Grace+v.CancelGrace)
}

// text describes how far the cancelled acquires are from closing their connection.
func (k *graces) text(v View) string {
	switch {
	case k.mayBeOver(v):
		return "the cancelled acquires may have run out of time, but the core had set no timer for this step"
	case k.pause.may:
		return fmt.Sprintf("cancelled acquires piled up %s, and their replies may take %s",
			v.Ago(k.pause.maySince), check.Limit("CancelGrace", v.CancelGrace))
	case k.unused.may:
		return fmt.Sprintf("cancelled acquires became the core's only requests %s, and their replies may take %s",
			v.Ago(k.unused.maySince), unusedLimitText(v))
	}
	return fmt.Sprintf("the core closes for cancelled acquires only once they have been its only requests for %s, "+
		"or have piled up; their number is %d", unusedLimitText(v), len(k.open))
}

// failClose reports that the core closes its connection before either wait is over. Unless cancelled acquires have
// piled up, the report begins with any other request or call that needs the connection. user may be nil.
func (k *graces) failClose(v View, user *facts.Call) {
	related := k.latestCertain().cancel
	f := check.NewFailure(v.Event, rule.CancelGrace.String(), related.Kind, k.text(v))
	f.Rules = rule.Causes.Set()

	other := facts.First(v.Requests, func(req *facts.Request) bool {
		isCancelled := slices.ContainsFunc(k.open, func(g grace) bool { return g.MatchKey == req.MatchKey })
		return req.Conn == v.Conn.ID && !req.IsLeaderCheck() && !isCancelled
	})
	switch {
	case k.pause.may:
	case other != nil:
		related = other.Frame
		f.Notes = slices.Insert(f.Notes, 0, fmt.Sprintf("%q is not cancelled, and still awaits its reply",
			v.EventOf(&other.Frame).Label()))
	case user != nil:
		f.Call = user.Op
		f.Notes = slices.Insert(f.Notes, 0, "the "+v.CallText(user)+" needs the connection")
	}
	v.Report(rule.CancelGrace, f, related)
}

func unusedLimitText(v View) string {
	return check.Limit("Grace", v.Grace) + " + " + check.Limit("CancelGrace", v.CancelGrace)
}

// checkTimers reports a connection that outlasts either wait.
func (k *graces) checkTimers(v View) {
	switch {
	case k.pause.isOver(v, v.CancelGrace):
		failKept(v, rule.CancelGrace, &k.latestCertain().cancel, "a pile-up of cancelled acquires went unanswered "+
			v.Lasted(k.pause.mustSince), check.Limit("CancelGrace", v.CancelGrace))
	case k.unused.isOver(v, v.Grace+v.CancelGrace):
		failKept(v, rule.CancelGrace, &k.latestCertain().cancel, "cancelled acquires were the core's only requests "+
			v.Lasted(k.unused.mustSince), unusedLimitText(v))
	}
}

func (k *graces) copyFrom(src *graces) {
	*k = graces{open: append(k.open[:0], src.open...), unused: src.unused, pause: src.pause}
}

func (k *graces) encode(e *facts.Encoder, o *demux.Options) {
	e.Uint(uint64(len(k.open)))
	for i := range k.open {
		e.MatchKey(k.open[i].MatchKey)
		e.Bool(k.open[i].certain)
	}
	k.unused.encode(e, o.Grace+o.CancelGrace)
	k.pause.encode(e, o.CancelGrace)
}

// cancelledCall verifies that a cancelled call returns in the same step (rules cancel-grace, one-release).
type cancelledCall struct {
	op trace.OpID // the call that must return in this step, or 0
}

func (k *cancelledCall) observe(v View) {
	switch call := v.Call; {
	case v.Event.Kind != trace.CancelCalled || call == nil:
	case call.Release:
		v.Exercise(rule.OneRelease)
		k.op = call.Op
	case !awaitsWriteEnd(v, call) && !mayHaveTimedOut(v, call):
		k.op = call.Op
	}
}

func (k *cancelledCall) check(v View) {
	if call := v.FindCall(k.op); call != nil {
		broken := rule.CancelGrace
		if call.Release {
			broken = rule.OneRelease
		}
		v.Omit(broken, v.EventOf(&call.Cancel), call.Called,
			"the %s should have returned immediately", v.CallText(call))
	}
	k.op = 0
}
