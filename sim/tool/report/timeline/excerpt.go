package timeline

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
)

// contextMax is the most events that an excerpt has only because they happened while a call was waiting. A client that
// dials in vain for a minute would otherwise bury the call.
const contextMax = 24

// markExcerpt sets Event.Causal for the events that the verdict rests on:
//
//   - the evidence and its direct causes;
//   - the lives of the acquires and grants that the violation names;
//   - the connections of all those events, from the dial to the end, and why they ended;
//   - the faults that struck any of them;
//   - the latest preemptions of the client's goroutines;
//   - the latest of what else happened to the client while the violation built up.
//
// A run can go on after the step of its violation. Of those events, it marks only the ends of the named lives.
func (r *Recorder) markExcerpt(res *sim.Result) {
	var cited []*Event
	lastStep := res.Step
	for _, evidence := range r.timeline.Evidence {
		if evidence.Event > 0 {
			e := r.event(evidence.Event)
			e.isEvidence = true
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
	r.nameLives(events, cited, f)
	for _, e := range events {
		if e.isEvidence || e.lives.named() {
			r.mark(e.N)
		}
	}
	for _, e := range events {
		// Why a call has ended may lie outside its life, such as in the cancellation of another.
		if e.isEvidence || e.lives.named() && e.raw.Kind == trace.OutcomeReached {
			r.mark(e.Causes...)
		}
	}

	waits := r.waits(events)
	r.markConnections(events, cited)
	r.markContext(events, cited, waits, f)
	markFaultsInStep(events, waits)
	r.markFaultsOnWire(events, waits)
	markSwitches(events, cited)

	for _, e := range all[len(events):] {
		returns := e.raw.Kind == trace.OutcomeReached && lives{acquire: e.lives.acquire}.named()
		if returns || e.raw.Kind == trace.LockFreed && e.lives.named() {
			e.Causal = true
		}
	}
}

// markDiffering names the calls and marks the dials that the differing events of two runs refer to, as far as this run
// has them up to event last.
func (r *Recorder) markDiffering(differing []trace.Event, last int) {
	for _, d := range differing {
		r.nameCall(last, d.Client, d.Op)
		r.mark(r.findLast(last, func(e *trace.Event) bool {
			return e.Kind == trace.DialStarted && connKeyOf(e) == connKeyOf(&d)
		}))
	}
}

// mark adds events to the excerpt, ignoring the number 0. A frame that is read comes with its write, which says
// whether it is forged, and with the read that has split it.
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

// nameLives marks the lives that the violation is about. f is nil for a failure that no event shows.
func (r *Recorder) nameLives(events, cited []*Event, f *trace.Failure) {
	first := cited[0]
	first.lives.name()
	if first.raw.Kind == trace.OutcomeReached || first.raw.Kind == trace.ConnClosed {
		for _, n := range first.Causes { // The client may have reacted to what was meant for another call.
			if cause := r.event(n); cause.Step == first.Step {
				cause.lives.name()
			}
		}
	}

	if f == nil && (first.raw.Kind == trace.WriteEnded || first.raw.Kind == trace.ConnEnded) {
		for _, e := range events[r.lastOfStep(first.Step-1):first.N] { // These are the frames of the write that ends.
			if e.raw.Kind.OfFrame() && e.Connection == first.Connection {
				e.lives.name()
			}
		}
	}

	for _, e := range cited[1:] {
		related := []int{e.N}
		if e.Kind == kindWant {
			related = e.Causes
		}
		for _, n := range related {
			// If only its kind is known, an event of the client may be merely the latest of that kind.
			o := r.event(n)
			if f == nil || f.RelatedStep != 0 || o.Node != "" || o.Owner != "" && o.Owner == first.Owner {
				o.lives.name()
			}
		}
	}
	if f != nil {
		r.nameCall(first.N, f.Event.Client, f.Call)
	}
	if f != nil && f.Request != nil {
		if n := r.findLast(first.N, func(e *trace.Event) bool { return sameEvent(e, f.Request) }); n > 0 {
			r.event(n).lives.name()
		}
	}

	// Two rounds lead from an acquire to its grant and on to another acquire that has the same token.
	for range 2 {
		for _, e := range events {
			if e.lives.named() {
				e.lives.name()
			}
		}
	}
}

// nameCall names the life of the latest call op of a client up to event last. It does nothing if op is 0.
func (r *Recorder) nameCall(last int, client int16, op trace.OpID) {
	n := r.findLast(last, func(e *trace.Event) bool { return isCall(e.Kind) && e.Client == client && e.Op == op })
	if op != 0 && n > 0 {
		r.event(n).lives.name()
	}
}

func isCall(kind trace.Kind) bool {
	return kind == trace.AcquireCalled || kind == trace.ReleaseCalled || kind == trace.CloseCalled
}

// A wait lasts from a call to its outcome, or from a request to its reply or the end of its connection.
type wait struct {
	from *Event
	to   int // number of the last event
}

// waits returns the waits of the calls and requests that are marked so far.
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

// endsWait reports whether e is the outcome of the call, or a reply to the request, in from.
func endsWait(e, from *Event) bool {
	if isCall(from.raw.Kind) {
		return e.raw.Kind == trace.OutcomeReached && e.Client == from.Client && e.raw.Op == from.raw.Op
	}
	if e.raw.Kind != trace.ReplyRead || e.Connection != from.Connection {
		return false
	}
	if from.lives.acquire != nil {
		return e.lives.acquire == from.lives.acquire
	}
	return e.lives.grant == from.lives.grant
}

// markConnections marks the beginning and the end of each connection that has a marked event, and for the
// clients of the evidence also what ended it. If the evidence is a Close, it does the same for the client's last
// connection, which Close has to wait for.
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

// markContext marks the latest events that belong to no life, and that concern the client of the evidence while the
// violation builds up. Examples are its other dials, leader checks, hints, pauses and elections.
func (r *Recorder) markContext(events, cited []*Event, waits []wait, f *trace.Failure) {
	first, last := cited[0], cited[len(cited)-1]
	from := first.N
	for from > 1 && r.event(from-1).Step == first.Step {
		from--
	}
	for _, e := range cited {
		if !e.lives.named() { // A life has its own waits, and may have ended long ago.
			from = min(from, e.N)
		}
	}
	for _, w := range waits {
		if w.to >= first.N {
			from = min(from, w.from.N)
		}
	}
	switch {
	case first.raw.Kind == trace.DialStarted: // A dial is too early, or goes to the wrong node, in view of the earlier.
		from = 1
	case f == nil && first.raw.Kind == trace.TimerFired: // The trace does not say what the timer was set for.
		from = 1
	case first.lives == (lives{}) && first.Connection != 0:
		from = min(from, max(1, r.timeline.Connections[first.Connection-1].Dialled))
	}

	left := contextMax
	for _, e := range slices.Backward(events[from-1:]) {
		ours := e.Client == "" || e.Client == first.Client || e.Client == last.Client
		// All that the client reads and does in the step of the violation is one reaction, for whichever calls.
		reaction := e.raw.Kind.OfClient() || e.raw.Kind == trace.Nothing // The timeline adds events without a kind.
		sameStep := (e.Step == first.Step || e.Step == last.Step && last.Kind == kindWant) && e.Client != "" && reaction
		if e.raw.Kind == trace.OutcomeReached && first.raw.Kind == trace.OutcomeReached {
			sameStep = false // The end of a connection ends many calls, and each has its own verdict.
		}
		// An omission can show in what goes on meanwhile, as when acquires are written before an orphan's release.
		meanwhile := f != nil && f.Omission && e.N > first.N && e.raw.Kind == f.Related
		if e.Causal || !ours || !sameStep && !meanwhile && !r.isContext(e) {
			continue
		}
		if left--; left < 0 {
			return
		}
		e.Causal = true
		if e.Message > 0 && r.isAltered(e) {
			r.mark(e.N)
		}
	}
}

// isContext reports whether e can bear on any call of its client, or on those of every client if it has none. Of the
// frames, only the client's side counts.
func (r *Recorder) isContext(e *Event) bool {
	switch e.raw.Kind {
	case trace.FrameWritten, trace.ReplyRead:
		return e.lives == (lives{}) || r.isAltered(e)
	case trace.FaultInjected:
		// The others strike one call or frame, and come with that if it is marked.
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
	return m.Origin != "" || len(r.event(m.Sent).raw.Data) > 0 && e.lives == (lives{})
}

// markFaultsInStep marks the faults that have struck a marked commit or a marked event of a connection. It also marks
// what such a fault has made a node write in place of a reply.
func markFaultsInStep(events []*Event, waits []wait) {
	type place struct {
		step       int64
		connection int // 0 stands for the node, because a commit has no connection, and neither have some faults
	}
	struck := map[place]bool{}
	for _, e := range events {
		if e.Causal && e.Connection != 0 {
			struck[place{e.Step, e.Connection}] = true
		}
		if e.Causal && e.Node != "" && (e.Message != 0 || e.lives.named()) {
			struck[place{e.Step, 0}] = true
		}
	}
	requested := map[int]bool{} // the connections of the marked requests
	for _, w := range waits {
		requested[w.from.Connection] = w.from.Connection != 0
	}

	for _, e := range events {
		altered := e.raw.Kind == trace.ReplyWritten && (len(e.raw.Data) > 0 || e.raw.Frame == wire.OpNone)
		switch {
		case e.raw.Kind != trace.FaultInjected && !altered:
		case e.Connection == 0 && e.raw.Fault.Row().Per == fault.Turn: // The nemesis has several in one step.
		case struck[place{e.Step, e.Connection}], struck[place{e.Step, 0}] && requested[e.Connection]:
			e.Causal = true
		}
	}
}

// markSwitches marks the latest preemptions of goroutines in the clients of the evidence, or in any client if that
// names none. The damage of a race can show long afterwards, so their age does not matter. A shrunk run has few.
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

// markFaultsOnWire marks the latest faults that have struck a connection while a marked request waited on it.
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
