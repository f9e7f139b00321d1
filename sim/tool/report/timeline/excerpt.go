package timeline

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
)

// contextMax limits the number of background events shown in the explanation of a failure. Without a limit, a call that
// waited through a minute of failed dials would be buried under the dial events.
const contextMax = 24

// markExcerpt selects the events that help explain the failure and marks them by setting Event.Causal. It selects:
//
//   - the events listed as evidence, and their direct causes;
//   - all events of the acquires and grants involved in the violation;
//   - the start and end of each connection these events used, and the reason it ended;
//   - the faults that affected any of the above;
//   - the client's most recent goroutine preemptions;
//   - the client's other recent events leading up to the violation;
//   - for each of these releases, the call that acquired the lock.
//
// Events after the violation are marked only if they show how one of those acquires or grants ended.
func (r *Recorder) markExcerpt(res *sim.Result) {
	var cited []*Event
	lastStep := res.Step
	for _, evidence := range r.timeline.Evidence {
		if evidence.Event > 0 {
			e := r.event(evidence.Event)
			e.IsEvidence = true
			cited = append(cited, e)
			lastStep = max(lastStep, e.Step)
		}
	}
	if len(cited) == 0 {
		return
	}

	all := r.timeline.Select(func(e *Event) bool { return e.N > 0 })
	events := all[:r.lastOfStep(lastStep)]
	f := res.Failure
	if f != nil && f.Event.Kind == trace.Nothing {
		r.markDiffering(f.Differing, len(events))
		f = nil
	}
	r.implicateLifecycles(events, cited, f)
	for _, e := range events {
		if e.IsEvidence || e.lifecycles.implicated() {
			r.mark(e.N)
		}
	}
	for _, e := range events {
		// A call can end for a reason outside its own lifecycle, such as another call's cancellation.
		if e.IsEvidence || e.lifecycles.implicated() && e.raw.Kind == trace.OutcomeReached {
			r.mark(e.Causes...)
		}
	}

	waits := r.waits(events)
	r.markConnections(events, cited)
	r.markContext(events, cited, waits, f)
	markFaultsInStep(events, waits)
	r.markFaultsOnWire(events, waits)
	markSwitches(events, cited)
	r.markAcquiresOfReleases(events)

	for _, e := range all[len(events):] {
		returns := e.raw.Kind == trace.OutcomeReached && lifecycles{acquire: e.lifecycles.acquire}.implicated()
		if returns || e.raw.Kind == trace.LockFreed && e.lifecycles.implicated() {
			e.Causal = true
		}
	}
}

// markAcquiresOfReleases adds the acquire behind each Release call in the excerpt, so that no caller appears to release
// a lock that it never got.
func (r *Recorder) markAcquiresOfReleases(events []*Event) {
	for _, e := range events {
		if e.Causal && e.raw.Kind == trace.ReleaseCalled && len(e.Causes) > 0 {
			granted := r.event(e.Causes[0])
			r.mark(granted.N, r.findCall(granted.N, granted.raw.Client, granted.raw.Op))
		}
	}
}

// markDiffering adds context for the events that differed when a nondeterministic run was repeated. For each event, it
// marks the associated call and dial, searching backward from the given event number.
func (r *Recorder) markDiffering(differing []trace.Event, last int) {
	for _, d := range differing {
		r.implicateCall(last, d.Client, d.Op)
		r.mark(r.findLast(last, func(e *trace.Event) bool {
			return e.Kind == trace.DialStarted && connKeyOf(e) == connKeyOf(&d)
		}))
	}
}

// mark adds the events with the given numbers to the excerpt. Zeros are ignored.
//
// For a ReplyRead event, mark also adds the matching write, which shows whether the reply was forged. If the reply
// arrived in pieces, mark adds the earlier partial read too.
func (r *Recorder) mark(numbers ...int) {
	for _, n := range numbers {
		if n == 0 {
			continue
		}
		e := r.event(n)
		e.Causal = true
		if e.raw.Kind == trace.ReplyRead {
			r.mark(e.Causes...)
		}
	}
}

// implicateLifecycles flags the acquires and grants involved in the violation, so that all of their events are shown. f
// is nil if the failure is not tied to a specific event.
func (r *Recorder) implicateLifecycles(events, cited []*Event, f *trace.Failure) {
	first := cited[0]
	first.lifecycles.implicate()
	if first.raw.Kind == trace.OutcomeReached || first.raw.Kind == trace.ConnClosed {
		for _, n := range first.Causes { // The client may have reacted to input meant for another call.
			if cause := r.event(n); cause.Step == first.Step {
				cause.lifecycles.implicate()
			}
		}
	}

	if f == nil && (first.raw.Kind == trace.WriteEnded || first.raw.Kind == trace.ConnEnded) {
		for _, e := range events[r.lastOfStep(first.Step-1):first.N] { // Find the frames in the write that just ended.
			if e.raw.Kind.OfFrame() && e.Connection == first.Connection {
				e.lifecycles.implicate()
			}
		}
	}

	// If findRelated had to guess, it may have picked an event from the wrong call. In that case, accept a client event
	// only if it has the same owner as the offending event.
	guessed := f != nil && f.RelatedEvent == nil
	for _, e := range cited[1:] {
		related := []int{e.N}
		if e.Kind == kindWant {
			related = e.Causes
		}
		for _, n := range related {
			o := r.event(n)
			sameOwner := o.Owner != "" && o.Owner == first.Owner
			if !guessed || o.Node != "" || sameOwner {
				o.lifecycles.implicate()
			}
		}
	}
	if f != nil {
		r.implicateCall(first.N, f.Event.Client, f.Call)
	}
	if f != nil && f.Request != nil {
		if n := r.findSame(first.N, f.Request); n > 0 {
			r.event(n).lifecycles.implicate()
		}
	}

	// Propagate in two passes: from an acquire to its grant, then to any other acquire that received the same token.
	for range 2 {
		for _, e := range events {
			if e.lifecycles.implicated() {
				e.lifecycles.implicate()
			}
		}
	}
}

// implicateCall flags a call as involved in the violation; see findCall. It does nothing if op is 0.
func (r *Recorder) implicateCall(last int, client int16, op trace.OpID) {
	if n := r.findCall(last, client, op); op != 0 && n > 0 {
		r.event(n).lifecycles.implicate()
	}
}

func isCall(kind trace.Kind) bool {
	return kind == trace.AcquireCalled || kind == trace.ReleaseCalled || kind == trace.CloseCalled
}

// A wait is the interval from a call to its outcome, or from a request to its reply or the end of its connection.
type wait struct {
	from *Event
	to   int // number of the last event
}

// waits returns the wait interval of each call and request marked so far.
func (r *Recorder) waits(events []*Event) (all []wait) {
	for _, e := range events {
		if !e.Causal {
			continue
		}
		for i := range all {
			if w := &all[i]; w.to > e.N && endsWait(e, w.from) {
				w.to = e.N
			}
		}

		if isCall(e.raw.Kind) {
			all = append(all, wait{from: e, to: len(events)})
		} else if e.raw.Kind == trace.FrameWritten && e.Connection != 0 {
			w := wait{from: e, to: len(events)}
			if c := &r.timeline.Connections[e.Connection-1]; max(c.Closed, c.Ended) > 0 {
				w.to = max(c.Closed, c.Ended)
			}
			all = append(all, w)
		}
	}
	return all
}

// endsWait reports whether e is the event that an earlier call or request was waiting for. A call waits for its
// outcome, and a request waits for its reply.
func endsWait(e, from *Event) bool {
	if isCall(from.raw.Kind) {
		return e.raw.Kind == trace.OutcomeReached && e.Client == from.Client && e.raw.Op == from.raw.Op
	}
	if e.raw.Kind != trace.ReplyRead || e.Connection != from.Connection {
		return false
	}
	if from.lifecycles.acquire != nil {
		return e.lifecycles.acquire == from.lifecycles.acquire
	}
	return e.lifecycles.grant == from.lifecycles.grant
}

// markConnections adds the start and end of every connection that already appears in the excerpt. If a connection
// belongs to a client named in the evidence, the events that caused it to end are added too.
//
// When the violation concerns a Close call, the client's last connection is always included, because Close must wait
// for that connection to end.
func (r *Recorder) markConnections(events, cited []*Event) {
	used := map[int]bool{}
	for _, e := range events {
		used[e.Connection] = used[e.Connection] || e.Causal
	}
	if first := cited[0]; first.raw.Kind == trace.CloseCalled {
		isDial := func(e *trace.Event) bool { return e.Kind == trace.DialStarted && e.Client == first.raw.Client }
		if n := r.findLast(len(events), isDial); n > 0 {
			used[r.event(n).Connection] = true
		}
	}

	for _, c := range r.timeline.Connections {
		if !used[c.ID] {
			continue
		}
		isCited := slices.ContainsFunc(cited, func(e *Event) bool { return e.Client == c.Client })
		for _, n := range normalize([]int{c.Dialled, c.Opened, c.Closed, c.Ended}) {
			if n > len(events) {
				break
			}
			r.mark(n)
			if isCited && (n == c.Closed || n == c.Ended) {
				r.mark(r.event(n).Causes...)
			}
		}
	}
}

// markContext adds background events to the excerpt to show what else was happening to the client shortly before the
// violation. Background events do not belong to any acquire or grant. Examples include dials, leader checks, leader
// hints, pauses and elections.
func (r *Recorder) markContext(events, cited []*Event, waits []wait, f *trace.Failure) {
	first, last := cited[0], cited[len(cited)-1]
	left := contextMax
	for _, e := range slices.Backward(events[r.contextStart(cited, waits, f)-1:]) {
		ours := e.Client == "" || e.Client == first.Client || e.Client == last.Client
		// If the client failed to act, show what it did instead, such as writing acquires before releasing an orphan.
		meanwhile := f != nil && f.Omission && e.N > first.N && e.raw.Kind == f.Related
		relevant := isInViolatingStep(e, first, last) || meanwhile || r.isContext(e)
		if e.Causal || !ours || !relevant {
			continue
		}
		if left--; left < 0 {
			return
		}
		e.Causal = true
		if r.isAltered(e) {
			r.mark(e.N)
		}
	}
}

// contextStart returns the number of the earliest event that markContext considers.
func (r *Recorder) contextStart(cited []*Event, waits []wait, f *trace.Failure) int {
	first := cited[0]
	// Earlier dials show why a dial is too early or targets the wrong node. The trace does not record why a timer was
	// set.
	if first.raw.Kind == trace.DialStarted || f == nil && first.raw.Kind == trace.TimerFired {
		return 1
	}

	from := r.lastOfStep(first.Step-1) + 1
	for _, e := range cited {
		// Skip the events of implicated acquires and grants, which may have ended long ago. The next loop covers their
		// calls and requests that were still waiting at the violation.
		if !e.lifecycles.implicated() {
			from = min(from, e.N)
		}
	}
	for _, w := range waits {
		if w.to >= first.N {
			from = min(from, w.from.N)
		}
	}
	if first.lifecycles == (lifecycles{}) && first.Connection != 0 {
		from = min(from, max(1, r.timeline.Connections[first.Connection-1].Dialled))
	}
	return from
}

// isInViolatingStep reports whether a client read or did e in the step of the violation, regardless of which call it
// was for. first and last are the first and the last event of the evidence.
func isInViolatingStep(e, first, last *Event) bool {
	if e.raw.Kind == trace.OutcomeReached && first.raw.Kind == trace.OutcomeReached {
		// Omit other calls' outcomes. A lost connection ends many calls in one step, but each outcome is checked
		// independently.
		return false
	}
	reaction := e.raw.Kind.OfClient() || e.raw.Kind == trace.Nothing // Synthetic events have no trace kind.
	sameStep := e.Step == first.Step || e.Step == last.Step && last.Kind == kindWant
	return e.Client != "" && reaction && sameStep
}

// isContext reports whether e is a background event, such as a dial or an election, that could affect many calls rather
// than one in particular. For messages, only the client's reads and writes qualify, not the server's.
func (r *Recorder) isContext(e *Event) bool {
	switch e.raw.Kind {
	case trace.FrameWritten, trace.ReplyRead:
		return e.lifecycles == (lifecycles{}) || r.isAltered(e)
	case trace.FaultInjected:
		// Only node and connection faults count. A fault that affects a single call or frame is marked along with it.
		f := e.raw.Fault
		ofNode := f.In(fault.LeaderChanges) || f.In(fault.BrokenNodes) || f == fault.SlowNode
		return ofNode || e.Connection != 0 && !f.In(fault.Reordering) && !f.AltersFrames()
	case trace.OutcomeReached:
		return e.raw.Op == trace.CloseOp
	case trace.CloseCalled, trace.DialStarted, trace.ConnOpened, trace.ConnClosed, trace.ConnEnded, trace.WriteStarted,
		trace.WriteEnded, trace.BytesLost, trace.MalformedRead, trace.PartitionBegan, trace.PartitionEnded,
		trace.LeaderChanged, trace.NodeSteppedDown, trace.NodeCrashed, trace.NodeRestarted, trace.ClientCrashed,
		trace.ProcessPaused, trace.ProcessResumed, trace.ClockJumped, trace.FaultsEnded:
		return true
	}
	return false
}

// isAltered reports whether e reads a frame that is malformed, forged or unusual.
func (r *Recorder) isAltered(e *Event) bool {
	if e.raw.Kind != trace.ReplyRead || e.Message == 0 {
		return false
	}
	m := &r.timeline.Messages[e.Message-1]
	return m.Origin != "" || len(r.event(m.Sent).raw.Data) > 0 && e.lifecycles == (lifecycles{})
}

// markFaultsInStep adds the faults that directly affected events already in the excerpt. We assume that a fault
// affected an event if both happened in the same step, either on the same connection or on the server. If the fault
// altered a reply, the event that wrote the altered bytes is added too.
func markFaultsInStep(events []*Event, waits []wait) {
	type target struct {
		step       int64
		connection int // 0 means the node itself, since commits and some faults have no connection
	}
	affected := map[target]bool{}
	for _, e := range events {
		if e.Causal && e.Connection != 0 {
			affected[target{e.Step, e.Connection}] = true
		}
		if e.Causal && e.Node != "" && (e.Message != 0 || e.lifecycles.implicated()) {
			affected[target{e.Step, 0}] = true
		}
	}
	requested := map[int]bool{} // connections that carry a marked request
	for _, w := range waits {
		requested[w.from.Connection] = w.from.Connection != 0
	}

	for _, e := range events {
		altered := e.raw.Kind == trace.ReplyWritten && (len(e.raw.Data) > 0 || e.raw.Frame == wire.OpNone)
		isFault := e.raw.Kind == trace.FaultInjected || altered
		// A nemesis fault in the same step may be unrelated, so do not mark it as a cause.
		ofNemesis := e.Connection == 0 && e.raw.Fault.Row().Per == fault.Turn
		hit := affected[target{e.Step, e.Connection}] || affected[target{e.Step, 0}] && requested[e.Connection]
		if isFault && hit && !ofNemesis {
			e.Causal = true
		}
	}
}

// markSwitches adds the last few goroutine preemptions to the excerpt. It considers only the clients named in the
// evidence, or all clients if the evidence names none.
//
// Even old preemptions are included, because a race can cause a failure much later. They add little noise, since
// shrinking leaves only a few preemptions in a run.
func markSwitches(events, cited []*Event) {
	const switchesMax = 8
	anyClient := !slices.ContainsFunc(cited, func(e *Event) bool { return e.Client != "" })
	left := switchesMax
	for _, e := range slices.Backward(events) {
		if e.raw.Fault != fault.Switch || left == 0 {
			continue
		}
		if anyClient || slices.ContainsFunc(cited, func(c *Event) bool { return c.Client == e.Client }) {
			e.Causal = true
			left--
		}
	}
}

// markFaultsOnWire marks the latest faults injected into a connection while a marked request was waiting on it.
func (r *Recorder) markFaultsOnWire(events []*Event, waits []wait) {
	left := contextMax
	for _, e := range slices.Backward(events) {
		onWire := e.raw.Kind == trace.FaultInjected || e.raw.Kind == trace.BytesLost || e.raw.Kind == trace.WriteEnded
		if e.Causal || !onWire || e.Connection == 0 || !r.isContext(e) || left == 0 {
			continue
		}
		during := func(w wait) bool { return w.from.Connection == e.Connection && w.from.N < e.N && e.N <= w.to }
		if slices.ContainsFunc(waits, during) {
			e.Causal = true
			left--
		}
	}
}
