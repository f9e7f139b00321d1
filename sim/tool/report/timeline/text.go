package timeline

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/internal/shrink"
)

// RunText returns the account of a run that did not pass: its size, its events, and then its explanation.
func (t *Timeline) RunText() string { return t.SizeText() + t.Text() + t.ExplanationText() }

// SizeText returns the line that gives the run's size, its faults, and its other departures from an ideal cluster. It
// returns "" for a failure without events, because such a run may have been abandoned before it reported its faults.
func (t *Timeline) SizeText() string {
	r := &t.Result
	if t.IsBare && r.Fails() {
		return ""
	}
	length := display.Plural(r.Length(), "step")
	// Length stops at the violation, but a run continues after a check catches a deliberate server fault.
	if !r.Fails() {
		length = display.Plural(r.Steps, "step")
	}
	if t.Run.Shrunk > 0 {
		length = ShrunkText(t.Run.Shrunk, r.Length())
	}

	var names []string
	for f := range fault.All {
		if r.Injected[f] {
			names = append(names, f.String())
		}
	}
	faults, separator := "no injected faults", ", but "
	if len(names) > 0 {
		faults, separator = "faults: "+strings.Join(names, ", "), "; "
	}
	if t.Run.Conditions != nil {
		faults += separator + strings.Join(t.Run.Conditions, ", ")
	}
	cluster := display.Plural(t.Run.Nodes, "node") + ", " + display.Plural(t.Run.Clients, "client")
	if t.Run.Options != nil {
		cluster += " with " + strings.Join(t.Run.Options, ", ")
	}
	return display.Wrap(length+"; "+cluster+"; "+faults, 4)
}

// ShrunkText says how many steps a run had before and after shrinking.
func ShrunkText(from, to int64) string {
	return fmt.Sprintf("shrunk from %s to %s", display.Plural(from, "step"), display.FormatNumber(to))
}

// ExplanationText returns the lines that follow the events of a run that did not pass: how to get a shorter run if that
// may help, what happened, and the property.
func (t *Timeline) ExplanationText() (text string) {
	switch {
	case t.Run.ShrinkNote != "":
		text = display.Wrap(t.Run.ShrinkNote, 4)
	case !t.IsLong || shrink.Check(&t.Result) != nil:
	case t.Run.Shrunk > 0:
		text = "a higher --shrink-effort may find a shorter run\n"
	default:
		text = "run --shrink may find a shorter run\n"
	}
	return text + "\n" + explanation(&t.Result, t.Run.Explanation)
}

// Describe explains a failure whose events are not shown: what happened, in which step, and the violated property.
func Describe(r *sim.Result) string { return explanation(r, evidenceWithStep(r)) }

func evidenceWithStep(r *sim.Result) []string {
	if r.Step == 0 { // The step is unknown.
		return r.Evidence
	}
	return append(slices.Clip(r.Evidence), fmt.Sprintf("in step %d, at %s s", r.Step, trace.Seconds(r.At)))
}

// FailPrefix begins the explanation of a run that fails.
const FailPrefix = "FAIL: "

// explanation formats the lines that say what happened in r, followed by the violated property.
func explanation(r *sim.Result, lines []string) (text string) {
	prefix := FailPrefix
	if r.Verdict == sim.Unknown || !r.Fails() {
		prefix = ""
	}
	for _, line := range lines {
		text += display.Wrap(prefix+line, 8)
		prefix = "    "
	}

	verdict := VerdictText(r)
	if p, ok := property.Find(r.Property); ok {
		verdict += ": " + p.Statement
	}
	return text + display.Wrap(verdict, 4)
}

// VerdictText names the verdict of a run that did not pass, and its property or limit, as in "violation of no-fifo".
func VerdictText(r *sim.Result) string {
	if r.Verdict == sim.Unknown {
		return "unknown: the run reached its limit of " + r.Property
	}
	return fmt.Sprintf("%v of %s", r.Verdict, r.Property)
}

// LogText formats the lines of [sim.Result.Log] with their step numbers. It is used when there are no events to show.
func LogText(r *sim.Result) (text string) {
	if r.Log == nil {
		return ""
	}
	for _, line := range r.Log.Lines {
		text += fmt.Sprintf("    step %d: %v\n", line.Step, line)
	}
	return text
}
