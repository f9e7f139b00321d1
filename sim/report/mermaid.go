package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/report/timeline"
)

// Limits that keep a diagram readable.
const (
	diagramEventsMax = 60
	labelColumnsMax  = 36
)

// A diagram is a Mermaid sequence diagram under construction.
type diagram struct {
	*timeline.Timeline
	participants map[string]string // display names by ID; sorting the IDs orders the columns
	lines        []string
}

// sequenceDiagram returns the events that led to a failure in Mermaid syntax, which GitHub renders. It returns "" if
// there are no such events, or too many.
func sequenceDiagram(t *timeline.Timeline) string {
	d := diagram{Timeline: t, participants: map[string]string{}}
	lastMessage := 0
	for _, e := range t.Events {
		if !e.Causal || e.N == 0 {
			continue
		}
		// If a message is read right after it is sent, one arrow shows both events.
		if e.Message == 0 || e.Message != lastMessage {
			d.addEvent(&e)
		}
		lastMessage = e.Message
	}
	if len(d.lines) == 0 || len(d.lines) > diagramEventsMax {
		return ""
	}

	ids := slices.Sorted(maps.Keys(d.participants))
	header := []string{"sequenceDiagram"}
	for _, id := range ids {
		header = append(header, "participant "+id+" as "+d.participants[id])
	}

	d.lines = append(d.lines, "rect rgba(255, 0, 0, 0.2)")
	for _, e := range t.Evidence {
		d.add("Note over "+ids[0]+","+ids[len(ids)-1], e.Text)
	}
	d.lines = append(d.lines, "end\n")
	return strings.Join(append(header, d.lines...), "\n    ")
}

// nodeKinds are the events that happen on a node although they name a client.
var nodeKinds = []trace.Kind{
	trace.RequestRead, trace.MalformedRead, trace.ReplyWritten,
	trace.AcquireQueued, trace.AcquireDenied, trace.LockGranted, trace.LockFreed, trace.GrantNotFound,
}

// addEvent draws messages, calls and returns as arrows, and all other events as notes.
func (d *diagram) addEvent(e *timeline.Event) {
	is := func(k trace.Kind) bool { return e.Kind == k.String() }
	switch {
	case e.Message > 0 && d.Messages[e.Message-1].Sent == e.N:
		d.addMessage(&d.Messages[e.Message-1])
	case is(trace.AcquireCalled), is(trace.ReleaseCalled), is(trace.CancelCalled):
		d.add(d.caller(e)+"->>"+d.client(e.Client), e.Text)
	case is(trace.OutcomeReached):
		d.add(d.client(e.Client)+"-->>"+d.caller(e), e.Text)
	case e.Client == "", slices.ContainsFunc(nodeKinds, is):
		d.add("Note over "+d.node(e.Node), e.Text)
	default:
		d.add("Note over "+d.client(e.Client), e.Text)
	}
}

func (d *diagram) addMessage(m *timeline.Message) {
	conn := d.Connections[m.Connection-1]
	from, to := d.client(conn.Client), d.node(conn.Node)
	if m.From == "node" {
		from, to = to, from
	}

	label := m.Label
	if m.Origin != "" {
		label += fmt.Sprintf(" (%s)", m.Origin)
	}
	arrow := "->>"
	if m.Fate != timeline.Read {
		label += fmt.Sprintf(" (%s)", m.Fate)
		arrow = "--x"
	}
	d.add(from+arrow+to, label)
}

// caller, client and node add a participant and return its ID. The IDs sort so that the callers of a client stand to
// its left and the nodes come last.

func (d *diagram) caller(e *timeline.Event) string {
	return d.participant("c"+e.Client+"_caller"+e.Caller, "caller "+e.Caller+" of client "+e.Client)
}

func (d *diagram) client(name string) string {
	return d.participant("c"+name+"_client", "client "+name)
}

func (d *diagram) node(name string) string { return d.participant("node"+name, "node "+name) }

func (d *diagram) participant(id, name string) string {
	d.participants[id] = name
	return id
}

// add appends an arrow or a note, with its label escaped and wrapped.
func (d *diagram) add(statement, label string) {
	line := statement + ":"
	width := 0
	for i, word := range strings.Fields(label) {
		separator := " "
		width += len(word) + 1
		if i > 0 && width > labelColumnsMax {
			separator = "<br/>"
			width = len(word)
		}
		line += separator + escape(word, "#;%<>&$", "#%d;")
	}
	d.lines = append(d.lines, line)
}
