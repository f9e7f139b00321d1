package timeline

import (
	"slices"

	"ticketing/model/trace"
)

// StepsMax is the most steps that a timeline has in full. Of a longer run it has those up to the failure, or else the
// last. Of the steps before them, it has only the events that the verdict rests on.
const StepsMax = 4000

// earlierMax is the most events that a Recorder keeps from before the latest StepsMax steps. They take about 30 MB.
const earlierMax = 1 << 17

// A window holds the events of a run that a timeline may need.
type window struct {
	earlier []stamped // the events before recent, without most details
	recent  []stamped // the events of at least the latest StepsMax steps

	failureStep int64 // where the failure is expected; earlier keeps the details of that step
}

// stamped is an event, with the calls and returns that it adds to the history.
type stamped struct {
	trace.Event
	from, to int // sequence numbers, from excluded
}

func (w *window) add(e stamped) {
	w.recent = append(w.recent, e)
	w.slide(2 * StepsMax) // not every time, because that moves the rest
}

// slide leaves only the latest StepsMax steps in recent, if it has more than limit.
func (w *window) slide(limit int64) {
	last := len(w.recent) - 1
	if last <= 0 || w.recent[last].Step-w.recent[0].Step <= limit {
		return
	}

	first := slices.IndexFunc(w.recent, func(e stamped) bool { return e.Step >= w.recent[last].Step-StepsMax })
	for _, e := range w.recent[:first] {
		if len(w.earlier) == earlierMax {
			w.forget()
		}
		if !e.IsDetail() || e.isArrival() || e.Kind == trace.ReplyRead || e.from < e.to || e.Step == w.failureStep {
			w.earlier = append(w.earlier, e)
		}
	}
	w.recent = slices.Delete(w.recent, 0, first)
}

// isArrival reports whether e decides the fate of a message that is never read.
func (e *stamped) isArrival() bool {
	return e.Kind == trace.BytesArrived || e.Kind == trace.BytesReceived
}

// forget drops the oldest quarter of the earlier events. It spares the acquires, grants and connections that have not
// ended, up to half of that quarter: a lease or a connection can last for any number of steps.
func (w *window) forget() {
	const quarter = earlierMax / 4
	index := newLifeIndex()
	oldest := make([]lives, quarter)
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
		if l.grant != nil && !l.grant.over && l.acquire != nil {
			l.acquire.over = false // A grant is explained by its acquire.
		}
		if l.goOn() {
			needed[connKeyOf(&w.earlier[i].Event)] = true
		}
	}

	var spared []stamped
	for i, e := range w.earlier[:quarter] {
		bounds := slices.Contains(connectionBounds, e.Kind) && needed[connKeyOf(&e.Event)]
		if bounds || oldest[i].goOn() {
			spared = append(spared, e)
		}
	}
	w.earlier = slices.Replace(w.earlier, 0, quarter, spared[max(0, len(spared)-quarter/2):]...)
}

// connectionBounds has the kinds of events with which a connection begins and ends.
var connectionBounds = []trace.Kind{trace.DialStarted, trace.ConnOpened, trace.ConnClosed, trace.ConnEnded}
