package timeline

import (
	"slices"

	"ticketing/model/trace"
)

// StepsMax is the maximum number of steps that a timeline records in full. For a longer run, the timeline covers the
// steps leading up to the failure, or the final steps if the run passed. Earlier events are kept only if they help
// explain the failure.
const StepsMax = 4000

// earlierMax limits how many older events a Recorder buffers in addition to the last StepsMax steps. A full buffer
// takes about 30 MB.
const earlierMax = 1 << 17

// A window buffers the trace events that may be needed to build a timeline.
type window struct {
	earlier []*stamped // older events, with most details dropped
	recent  []*stamped // all events from at least the last StepsMax steps

	failureStep int64 // step in which the failure is expected; slide keeps all of this step's events
	passes      bool  // no failure is expected, so slide keeps no events
}

// stamped is a trace event tagged with the sequence numbers of the calls and returns that it added to the history.
type stamped struct {
	trace.Event
	from, to int // history sequence numbers in the range (from, to]
}

func (w *window) add(e *stamped) {
	w.recent = append(w.recent, e)
	w.slide(2 * StepsMax) // slide in batches to amortize the cost of copying
}

// slide moves events that are more than StepsMax steps old from w.recent to w.earlier, discarding most minor events
// along the way. It does nothing until the number of steps in w.recent exceeds the given limit.
func (w *window) slide(limit int64) {
	last := len(w.recent) - 1
	if last <= 0 || w.recent[last].Step-w.recent[0].Step <= limit {
		return
	}

	first := slices.IndexFunc(w.recent, func(e *stamped) bool { return e.Step >= w.recent[last].Step-StepsMax })
	if !w.passes {
		w.keep(w.recent[:first])
	}
	w.recent = slices.Delete(w.recent, 0, first)
}

// keep adds those events to w.earlier that may help to explain a failure.
func (w *window) keep(events []*stamped) {
	for _, e := range events {
		if len(w.earlier) == earlierMax {
			w.evict()
		}
		if !e.IsDetail() || e.isArrival() || e.Kind == trace.ReplyRead || e.from < e.to || e.Step == w.failureStep {
			w.earlier = append(w.earlier, e)
		}
	}
}

// isArrival reports whether e records the arrival of bytes. Such events distinguish unread messages from lost ones.
func (e *stamped) isArrival() bool {
	return e.Kind == trace.BytesArrived || e.Kind == trace.BytesReceived
}

// evict drops events from the oldest quarter of w.earlier. It keeps events whose acquire, grant or connection is still
// active, because they may be relevant regardless of age. To ensure that it frees space, it keeps at most earlierMax/8
// such events.
func (w *window) evict() {
	const quarter = earlierMax / 4
	index := newLifecycleIndex()
	oldest := make([]lifecycles, quarter)
	needed := map[connKey]bool{}
	for i := range w.earlier {
		e := &w.earlier[i].Event
		if l := index.add(e); i < quarter {
			oldest[i] = l
		}
		if e.Kind == trace.DialStarted || e.Kind == trace.ConnEnded {
			needed[connKeyOf(e)] = e.Kind == trace.DialStarted
		}
	}

	for i, l := range oldest {
		if l.grant != nil && !l.grant.ended && l.acquire != nil {
			l.acquire.ended = false // Keep the acquire that produced a still-active grant.
		}
		if l.active() {
			needed[connKeyOf(&w.earlier[i].Event)] = true
		}
	}

	var spared []*stamped
	for i, e := range w.earlier[:quarter] {
		bounds := slices.Contains(connectionBounds, e.Kind) && needed[connKeyOf(&e.Event)]
		if bounds || oldest[i].active() {
			spared = append(spared, e)
		}
	}
	w.earlier = slices.Replace(w.earlier, 0, quarter, spared[max(0, len(spared)-quarter/2):]...)
}

// connectionBounds lists the event kinds that begin or end a connection.
var connectionBounds = []trace.Kind{trace.DialStarted, trace.ConnOpened, trace.ConnClosed, trace.ConnEnded}
