package report

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/sim/report/timeline"
)

// The size of a diagram that people can read.
const (
	diagramEvents  = 60
	diagramColumns = 36 // of a line of text
)

// diagram is a sequence diagram in the language of Mermaid, which GitHub draws.
type diagram struct {
	story *timeline.Timeline
	who   []string // the participants, from left to right
	lines strings.Builder
}

// newDiagram draws the events that led to a failure. It returns "" if there are too many.
func newDiagram(s *timeline.Timeline) string {
	d := diagram{story: s}
	drawn, message := 0, 0
	for i := range s.Events {
		e := &s.Events[i]
		if !e.Causal || e.N == 0 {
			continue
		}
		if e.Message == 0 || e.Message != message { // else it is read at once, and the arrow says so
			d.add(e)
			drawn++
		}
		message = e.Message
	}
	if drawn == 0 || drawn > diagramEvents {
		return ""
	}
	var text strings.Builder
	text.WriteString("sequenceDiagram\n")
	slices.SortFunc(d.who, func(a, b string) int { return strings.Compare(column(a), column(b)) })
	for _, name := range d.who {
		fmt.Fprintf(&text, "    participant %s as %s\n", d.participant(name), name)
	}
	text.WriteString(d.lines.String())
	text.WriteString("    rect rgba(255, 0, 0, 0.2)\n")
	first, last := d.participant(d.who[0]), d.participant(d.who[len(d.who)-1])
	for _, f := range s.Evidence {
		fmt.Fprintf(&text, "    Note over %s,%s: %s\n", first, last, mermaid(f.Text))
	}
	text.WriteString("    end\n")
	return text.String()
}

// add draws an event: an arrow if something goes from one participant to another, else a note.
func (d *diagram) add(e *timeline.Event) {
	client, node, caller := "client "+e.Client, "node "+e.Node, "caller "+e.Caller+" of client "+e.Client
	if e.Message > 0 && d.story.Messages[e.Message-1].Sent == e.N {
		m := d.story.Messages[e.Message-1]
		from, to, label := client, "node "+d.story.Connections[m.Connection-1].Node, m.Label
		if m.From == "node" {
			from, to = to, from
		}
		for _, more := range []string{m.Origin, string(m.Fate)} {
			if more != "" && more != string(timeline.Read) {
				label += " (" + more + ")"
			}
		}
		arrow := "->>"
		if m.Fate != timeline.Read {
			arrow = "--x"
		}
		d.line(from, arrow, to, label)
		return
	}
	switch e.Kind {
	case "acquire-called", "release-called", "cancel-called":
		d.line(caller, "->>", client, e.Text)
	case "outcome-reached":
		d.line(client, "-->>", caller, e.Text)
	default:
		at := client
		if e.Client == "" || strings.HasPrefix(e.Text, "node ") {
			at = node
		}
		fmt.Fprintf(&d.lines, "    Note over %s: %s\n", d.participant(at), mermaid(e.Text))
	}
}

func (d *diagram) line(from, arrow, to, text string) {
	fmt.Fprintf(&d.lines, "    %s%s%s: %s\n", d.participant(from), arrow, d.participant(to), mermaid(text))
}

// participant adds a participant to the diagram, and returns its name without spaces.
func (d *diagram) participant(name string) string {
	if !slices.Contains(d.who, name) {
		d.who = append(d.who, name)
	}
	return strings.ReplaceAll(name, " ", "_")
}

// column sorts participants: the callers of a client stand beside it, and the nodes come last.
func column(name string) string {
	if caller, client, ok := strings.Cut(name, " of "); ok {
		return client + " " + caller
	}
	return name + " ~"
}

// mermaid breaks a text into lines, and hides from Mermaid what is syntax.
func mermaid(text string) string {
	var b strings.Builder
	width := 0
	for i, word := range strings.Fields(text) {
		switch width += len(word) + 1; {
		case i == 0:
		case width > diagramColumns:
			b.WriteString("<br/>")
			width = len(word)
		default:
			b.WriteByte(' ')
		}
		for _, c := range word {
			if c < 0x80 && strings.ContainsRune("#;%<>&$", c) {
				fmt.Fprintf(&b, "#%d;", c)
			} else {
				b.WriteRune(c)
			}
		}
	}
	return b.String()
}
