package timeline

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"ticketing/model/trace"
)

// maxTextEvents is the number of events above which Text shows only the causal ones.
const maxTextEvents = 200

// Text renders the events as numbered lines. For a run of more than 200 events it shows only those that led to the
// failure. The events that are evidence are marked with ">".
func (t *Timeline) Text() string {
	events := t.Select(func(e *Event) bool { return e.N > 0 })
	if len(events) > maxTextEvents {
		events = t.Select(func(e *Event) bool { return e.Causal })
	}

	var b strings.Builder
	if x := t.Run.Excerpt; x != nil {
		fmt.Fprintf(&b, "(the events are numbered from step %d on)\n", x.First)
	}
	for _, e := range events {
		head := fmt.Sprintf("%s%3d. %s s: ", e.mark(), e.N, trace.Seconds(trace.Time(e.At)))
		b.WriteString(trace.Wrap(head+e.Text, len(head)))
	}
	return b.String()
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

// Line renders the event in three columns: the step, the time in seconds, and the sentence. Evidence is marked.
func (e *Event) Line() string {
	return fmt.Sprintf("%s%4d %12s  %s", e.mark(), e.Step, trace.Seconds(trace.Time(e.At)), e.Text)
}

func (e *Event) mark() string {
	if e.isEvidence {
		return ">"
	}
	return " "
}

// WriteJSON writes the timeline in the format that the package documentation describes. It returns w's first error.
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
	return err
}
