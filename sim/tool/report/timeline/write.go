package timeline

import (
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"ticketing/model/trace"
)

// maxTextEvents is the event count above which Text shows only the events relevant to the failure.
const maxTextEvents = 200

// Text returns the timeline as text, omitting minor events. It uses the same format as [Timeline.WriteText], but wraps
// long lines. If there are more than 200 events, only those relevant to the failure are shown. The last few log lines
// before the failure are interleaved with the events. If any event is omitted, a final line says so.
func (t *Timeline) Text() string {
	events := t.Select(func(e *Event) bool { return e.N > 0 })
	isShort := len(events) <= maxTextEvents
	events = t.Select(func(e *Event) bool { return e.Causal || isShort && e.N > 0 })

	var b strings.Builder
	t.write(&b, slices.Values(events), func(e *Event) string {
		if e.raw.Kind == trace.ClientLogged { // Leave log lines unwrapped so that they remain searchable.
			return e.Line() + "\n"
		}
		return trace.Wrap(e.Line(), len(heading)-len("event"))
	})

	shown := len(slices.DeleteFunc(events, func(e *Event) bool { return e.Kind == kindWant }))
	switch omitted := t.traced - shown; {
	case omitted <= 0:
	case isShort && t.Run.Excerpt == nil:
		fmt.Fprintf(&b, "minor events omitted: %d of %d; run --trace prints them all\n", omitted, t.traced)
	default:
		fmt.Fprintf(&b, "events omitted because the run is long: %d of %d; run --trace prints them all, and "+
			"run --shrink finds a shorter run\n", omitted, t.traced)
	}
	return b.String()
}

// heading names the columns of Event.Line.
const heading = " step     time (s)  event"

// WriteText writes the events as a table, one [Event.Line] per row. If any lock names were abbreviated, their full keys
// are listed below the table. WriteText writes nothing if there are no events, and it ignores write errors.
func (t *Timeline) WriteText(w io.Writer, events iter.Seq[*Event]) {
	t.write(w, events, func(e *Event) string { return e.Line() + "\n" })
}

func (t *Timeline) write(w io.Writer, events iter.Seq[*Event], format func(*Event) string) {
	used := map[int16]bool{}
	for e := range events {
		if len(used) == 0 {
			fmt.Fprintln(w, heading)
		}
		used[trace.None] = true
		if e.Kind != kindWant {
			used[e.raw.Key] = true
		}
		fmt.Fprint(w, format(e))
	}

	for i, key := range t.keys {
		if lock := lockName(int16(i), key); used[int16(i)] && lock.Quoted != "" {
			fmt.Fprintf(w, "lock %s has the key %s\n", lock.Name, lock.Quoted)
		}
	}
}

// Select returns the events and details for which keep returns true, in order.
func (t *Timeline) Select(keep func(e *Event) bool) []*Event {
	var events []*Event
	for i := range t.Events {
		if e := &t.Events[i]; keep(e) {
			events = append(events, e)
		}
	}
	return events
}

// Line renders the event in three columns: step, time in seconds, and description. Evidence is marked with ">".
func (e *Event) Line() string {
	return fmt.Sprintf("%s%4d %12s  %s", e.mark(), e.Step, trace.Seconds(trace.Time(e.At)), e.Text)
}

func (e *Event) mark() string {
	if e.isEvidence {
		return ">"
	}
	return " "
}

// WriteJSON writes the timeline in the format described in the package documentation. It returns the first write error.
func (t *Timeline) WriteJSON(w io.Writer) error {
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	var err error
	write := func(kind string, value any) {
		if err == nil {
			err = out.Encode(map[string]any{kind: value})
		}
	}

	write("run", t.Run)
	for _, c := range t.Connections {
		write("connection", c)
	}
	for _, e := range t.Events {
		if e.N > 0 {
			write("event", e)
		} else {
			write("detail", e)
		}
	}
	for _, m := range t.Messages {
		write("message", m)
	}
	for _, e := range t.Evidence {
		write("evidence", e)
	}
	for _, s := range t.Stacks {
		write("stacks", s)
	}
	return err
}
