package timeline

import (
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/tool/display"
)

// Text returns the shown events (see Event.Shown) as a table that fits [display.Columns], with the evidence marked by
// ">". The last few log lines before a failure are interleaved with the events. A final line says what is missing.
func (t *Timeline) Text() string {
	if t.IsBare {
		return LogText(&t.Result)
	}
	events := t.Select(func(e *Event) bool { return e.Shown })

	stepWidth, timeWidth := len("step"), len("time (s)")
	for _, e := range events {
		stepWidth = max(stepWidth, len(fmt.Sprint("> ", e.Step)))
		timeWidth = max(timeWidth, len(trace.Seconds(trace.Time(e.At))))
	}
	heading := fmt.Sprintf("%*s  %*s  event", stepWidth, "step", timeWidth, "time (s)")

	var b strings.Builder
	t.write(&b, heading, slices.Values(events), func(e *Event) string {
		when := fmt.Sprintf("%s%*d  %*s  ", e.mark(), stepWidth-1, e.Step, timeWidth, trace.Seconds(trace.Time(e.At)))
		if e.Kind == trace.ClientLogged.String() { // Leave log lines unwrapped so that they remain searchable.
			return when + e.Text + "\n"
		}
		return display.Wrap(when+e.Brief, len(when)+2)
	})

	if t.IsLong {
		b.WriteString("the run is long, so only the events that seem related are shown\n")
	}
	fmt.Fprintf(&b, "run --trace shows all %d events, and the parameters\n", t.Traced)
	return b.String()
}

// WriteText writes the events as a table, one [Event.Line] per row. If any lock names were abbreviated, their full keys
// are listed below the table. WriteText writes nothing if there are no events, and it ignores write errors.
func (t *Timeline) WriteText(w io.Writer, events iter.Seq[*Event]) {
	t.write(w, " step     time (s)  event", events, func(e *Event) string { return e.Line() + "\n" })
}

func (t *Timeline) write(w io.Writer, heading string, events iter.Seq[*Event], format func(*Event) string) {
	used := map[int16]bool{}
	for e := range events {
		if len(used) == 0 {
			fmt.Fprintln(w, heading)
		}
		used[trace.None] = true
		if e.Kind != kindWant {
			used[e.Key] = true
		}
		fmt.Fprint(w, format(e))
	}

	for i, key := range t.Keys {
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
	if e.IsEvidence {
		return ">"
	}
	return " "
}

// WriteJSON writes the timeline in the format described in the package documentation. It returns the first write error.
func (t *Timeline) WriteJSON(w io.Writer) error {
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	var err error
	write := func(key string, value any) {
		if err == nil {
			err = out.Encode(map[string]any{key: value})
		}
	}

	run := t.Run
	run.Locks = append([]Name{}, run.Locks...) // Write an empty list instead of null.
	write("run", &run)
	for _, c := range t.Connections {
		write("connection", c)
	}
	for i := range t.Events {
		if e := &t.Events[i]; e.N > 0 {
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
