package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// difference says since when a client has remembered something else than the specification does.
type difference struct {
	event int    // that says what; 0: they agree
	rule  string // that is broken there
}

// compare adds an event after the first step in which a client begins to remember something else than the specification
// does.
func (r *Recorder) compare(w *cluster.Cluster) {
	for i := range w.Params().Clients {
		pair, ok := w.Core(i).(*reference.Lockstep)
		if !ok || r.apart[i].event > 0 {
			continue
		}
		a := pair.StateDiff()
		if a == nil {
			continue
		}
		text, rule := w.ApartText(i, a), a.Rule
		if r.acted() {
			did, asked := r.failure.Evidence[len(r.failure.Evidence)-2], r.failure.Evidence[len(r.failure.Evidence)-1]
			_, outcome, ends := strings.Cut(asked, " ends: ")
			again := a.Got != nil && a.Got.Kind == demux.EntryStage && a.Got.N == 0 && a.Want == nil
			switch {
			case ends && again && strings.HasSuffix(did, nothing):
				text, rule = text+": "+outcome, r.failure.Rule
			case cmp.Or(a.Got, a.Want).Kind != demux.EntryClock && !strings.Contains(asked, timer):
				continue // it follows from what the client did wrong in this step
			}
		}
		r.apart[i] = difference{r.add(w, "apart", "from here on "+text, i, r.causes(w, int16(i), a)...), rule}
	}
}

// causes are the events after which client i remembers something else than the specification does.
func (r *Recorder) causes(w *cluster.Cluster, i int16, a *reference.StateDiff) []int {
	l := &r.links
	all := []int{cmp.Or(l.now(l.read), r.input(int(i))), l.of(thePiece, i, 0)}
	for _, e := range []*demux.Entry{a.Got, a.Want} {
		if e == nil {
			continue
		}
		fills, ok := map[demux.EntryKind]about{demux.EntryOrphan: theOrphan, demux.EntryHighWater: theGrant}[e.Kind] // a table
		for s, n := range l.last {
			if ok && s.about == fills && s.of == int(i) {
				all = append(all, n)
			}
		}
		op := uint64(trace.OpID(e.Op >> w.Params().OpShift))
		call := l.of(theCall, i, op)
		all = append(all, l.of(theGrant, i, e.Token), call, l.now(l.of(theFrame, i, op)))
		switch e.Kind {
		case demux.EntryHint, demux.EntryNextAddr:
			all = append(all, l.of(theHints, i, 0), l.of(theHints, i, 1))
		case demux.EntryOrphan:
			all = append(all, l.since(cmp.Or(l.of(theOrphan, i, e.Token), l.first), l.of(theEnd, i, 0)))
		case demux.EntryClock:
			all = append(all, l.of(thePause, i, 1<<16-1))
		case demux.EntryStage:
			all = append(all, l.since(call, l.of(theEnd, i, 0)))
		}
	}
	return all
}

// timer is in the text of a wrong timer.
const timer = " sets a timer for "

// nothing is what a client did that forgot something. Package checker says so.
const nothing = "nothing more"

// acted reports whether a client did something else than the protocol asks for, and not only remembers something else.
func (r *Recorder) acted() bool {
	return r.failure != nil && r.failure.Property == sim.Divergence &&
		strings.HasPrefix(r.failure.Evidence[len(r.failure.Evidence)-1], "the protocol asks for: ")
}

// since returns when the client that failed began to remember something else, or else the first client that did.
func (r *Recorder) since() (first difference) {
	if r.failure != nil && r.failure.Rule != "" {
		return r.apart[r.failure.Client]
	}
	for _, d := range r.apart {
		if d.event > 0 && (first.event == 0 || d.event < first.event) {
			first = d
		}
	}
	return first
}

// showDifference adds events for what a client did not do, and for what the protocol asks for instead.
func (r *Recorder) showDifference(w *cluster.Cluster) {
	facts, client := r.failure.Evidence, r.failure.Client
	did, asked := facts[len(facts)-2], facts[len(facts)-1]
	kinds := map[string]int{} // of the events of this step
	for i := len(r.s.Events) - 1; i >= 0 && r.s.Events[i].Step == w.Steps(); i-- {
		kinds[r.s.Events[i].Kind]++
	}
	replies, settled := kinds[trace.ReplyRead.String()], kinds[trace.OutcomeReached.String()]
	if strings.HasSuffix(did, nothing) && 0 < settled && settled < replies && kinds[trace.ConnClosed.String()] == 0 {
		did += fmt.Sprintf(": only %d of %d replies settle a request", settled, replies)
		facts[len(facts)-2] = did
	}
	because := []int{r.input(client)}
	for _, call := range r.links.waiting {
		full := strings.Contains(did+asked, "(full)") && call.client == int16(client)
		if full || strings.Contains(asked, trace.OperationText(call.client, call.op)) {
			because = append(because, call.event)
		}
	}
	for _, c := range r.s.Connections { // the last request on a connection that matters, or its beginning
		if c.Client == number(int16(client)) && strings.Contains(asked, "connection "+c.Number) {
			last := max(c.Dialled, c.Opened)
			for n := last + 1; n <= r.links.count && r.event(n).Step < w.Steps(); n++ {
				if e := r.event(n); e.Connection == c.ID && e.Kind == trace.FrameWritten.String() {
					last = n
				}
			}
			because = append(because, last)
		}
	}
	r.lines[0] = r.saying(did, w.Steps(), 0)
	for _, e := range r.s.Events {
		text, _, _ := strings.Cut(e.Text, ", for ")
		before := e.Step < w.Steps() || e.N > 0 && e.N < r.lines[0]
		if before && e.Kind == trace.FrameWritten.String() && strings.Contains(did, text) {
			did += fmt.Sprintf(", as in step %d already", e.Step)
			facts[len(facts)-2] = did
			break
		}
	}
	if r.lines[0] == 0 {
		r.lines[0] = r.add(w, "did", did, client, because...)
	}
	if e := r.event(r.lines[0]); e.Wait > 0 && len(e.Causes) > 0 {
		call := r.event(e.Causes[0])
		gone := (e.At - call.At + 999_999) / 1e6
		if left := fmt.Sprintf("wait %d ms", int64(call.Wait)-gone); strings.Contains(asked, left) {
			asked += fmt.Sprintf(" (%s = %d ms asked − %d ms gone)", left, call.Wait, gone)
			facts[len(facts)-1] = asked
		}
	}
	r.lines[1] = r.add(w, "asked", asked, client, because...)
}

// sentBytes says how much was sent of a write that was cut, if the client did something wrong after that.
func (r *Recorder) sentBytes(when string) string {
	_, after, _ := strings.Cut(when, " after ")
	sent, size, start := 0, 0, fmt.Sprintf("client %d starts a write of %%d bytes", r.failure.Client)
	n, _ := fmt.Sscan(after, &sent)
	for i := 0; n > 0 && r.s.Events[i].Step < r.failure.Step; i++ {
		fmt.Sscanf(r.s.Events[i].Text, start, &size) // the last write counts
	}
	if sent >= size {
		return ""
	}
	text := fmt.Sprintf(", after %d of %d bytes were sent", sent, size)
	unsent := func(n int) bool { return r.event(n).Kind == trace.FrameUnsent.String() }
	if sent > 0 && slices.ContainsFunc(r.event(r.lines[0]).Causes, unsent) {
		text += ", and none of this request"
	}
	return text
}

// input is the first event of client i in this step, or else the last one of all.
func (r *Recorder) input(i int) int {
	for n := r.links.first; n <= r.links.count; n++ {
		if e := r.event(n); e.Client == number(int16(i)) && e.Fault == "" {
			return n
		}
	}
	return r.links.count
}

// add adds an event that is none of the world's.
func (r *Recorder) add(w *cluster.Cluster, kind, text string, client int, because ...int) int {
	r.links.count++
	r.s.Events = append(r.s.Events, Event{N: r.links.count, Step: w.Steps(), At: int64(w.Now()), Kind: kind, Text: text,
		Client: number(int16(client)), Causes: numbers(because)})
	r.numbers = append(r.numbers, len(r.s.Events)-1)
	return r.links.count
}
