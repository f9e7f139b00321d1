package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// RunText returns the account of a run that did not pass: its size, its events, and then its explanation.
func RunText(t *timeline.Timeline) string {
	return SizeText(&t.Result, t.Run.Nodes, t.Run.Clients, t.Run.Options, t.Run.Shrunk) + t.Text() + ExplanationText(t)
}

// SizeText returns the line that gives a run's size and the faults that occur in it. For options, see [trace.Header].
// shrunkFrom is the number of steps before shrinking, or 0.
func SizeText(r *sim.Result, nodes, clients int, options []string, shrunkFrom int64) string {
	length := display.Plural(r.Length(), "step")
	// Length stops at the violation, but a run continues after a check catches a deliberate server fault.
	if !r.Fails() {
		length = display.Plural(r.Steps, "step")
	}
	if shrunkFrom > 0 {
		length = shrunkText(shrunkFrom, r.Length())
	}

	var names []string
	for f := range fault.All {
		if r.Injected[f] {
			names = append(names, f.String())
		}
	}
	faults := "no faults"
	if len(names) > 0 {
		faults = "faults: " + strings.Join(names, ", ")
	}
	cluster := display.Plural(nodes, "node") + ", " + display.Plural(clients, "client")
	if options != nil {
		cluster += " with " + strings.Join(options, ", ")
	}
	return display.Wrap(length+"; "+cluster+"; "+faults, 4)
}

func shrunkText(from, to int64) string {
	return fmt.Sprintf("shrunk from %s to %s", display.Plural(from, "step"), display.FormatNumber(to))
}

// ExplanationText returns the lines that follow the events of a run that did not pass: how to get a shorter run if that
// may help, what happened, and the property.
func ExplanationText(t *timeline.Timeline) (text string) {
	switch {
	case t.Run.ShrinkNote != "":
		text = display.Wrap(t.Run.ShrinkNote, 4)
	case !t.IsLong || session.CheckShrinkable(&t.Result) != nil:
	case t.Run.Shrunk > 0:
		text = "a higher --shrink-effort may find a shorter run\n"
	default:
		text = "run --shrink may find a shorter run\n"
	}
	return text + "\n" + explanation(&t.Result, t.Run.Explanation)
}

// Describe explains a failure whose events are not shown: what happened, in which step, and the violated property.
func Describe(r *sim.Result) string {
	when := fmt.Sprintf("in step %d, at %s s", r.Step, trace.Seconds(r.At))
	return explanation(r, append(slices.Clip(r.Evidence), when))
}

// failPrefix begins the explanation of a run that fails.
const failPrefix = "FAIL: "

// explanation formats the lines that say what happened in r, followed by the violated property.
func explanation(r *sim.Result, lines []string) (text string) {
	prefix := failPrefix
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

const seedOnlyNote = "its replay file stores only a seed, and is valid only for this code"

// logText formats the lines of [sim.Result.Log] with their step numbers. It is used when there is no timeline to show.
func logText(r *sim.Result) (text string) {
	if r.Log == nil {
		return ""
	}
	for _, line := range r.Log.Lines {
		text += fmt.Sprintf("    step %d: %v\n", line.Step, line)
	}
	return text
}

// Comment is a [sweep.CommentFunc]. It returns the [RunText] of f.
func Comment(s *session.Session, f *replay.File, res *sim.Result) (string, error) {
	if res.Crashed() || f.Seeded { // Recording a timeline would repeat a crash or a very long run, which takes seconds.
		return logText(res) + Describe(res), nil
	}
	events, err := timeline.Of(s, f)
	if err != nil {
		return "", err
	}
	return RunText(events), nil
}

// headline summarizes a finding in a few words, such as "12 runs fail like seed 7" or "no longer reproduces".
func headline(f *sweep.Finding) string {
	if f.Fails() || f.Replay == session.Unreadable {
		return frequency(f) + AtCommit(f.Commit) + onBuild(f)
	}
	return string(f.Replay) + onBuild(f)
}

// frequency says how often a finding failed, and names its example.
func frequency(f *sweep.Finding) string {
	example := fmt.Sprint("seed ", f.Example.Seed)
	if f.Recorded != nil && !f.Shrunk {
		example = "an earlier finding"
	}
	switch {
	case f.Runs == 0:
		return "replay of an earlier finding: " + string(f.Replay)
	case f.IsLimit():
		return display.Plural(f.Runs, "run") + " with an unknown result, like " + example
	case f.Runs == 1:
		return "1 run fails like " + example
	}
	return display.FormatNumber(f.Runs) + " runs fail like " + example
}

// onBuild returns a suffix that identifies f's build, or "" if all findings come from the same build.
func onBuild(f *sweep.Finding) string {
	if f.Build == 0 {
		return ""
	}
	return fmt.Sprintf(" on build %v", f.Build)
}

// details returns the lines that explain a finding in JUnit XML.
func details(f *sweep.Finding) string {
	if !f.Fails() {
		return fileText(f) + "\n"
	}
	text := logText(f.Shown()) + Describe(f.Shown())
	if f.Shrunk {
		text += "    " + shrunkText(f.Example.Length(), f.Recorded.Length()) + "\n"
	}
	text += notesText(f)
	if f.Runs > 0 {
		text += display.Wrap("    runs by scenario: "+runsByScenario(f), 8)
	}
	for _, name := range f.FailingFiles {
		text += "    " + name + " fails\n"
	}
	return text
}

// notesText returns the caveats about the run that illustrates a failing finding, as indented lines.
func notesText(f *sweep.Finding) (text string) {
	if f.SeedOnly {
		text += "    " + seedOnlyNote + "\n"
	}
	if f.Runs == 0 {
		text += display.Wrap("    its ID is "+f.ID, 8) // No seed hit this finding, so the summary does not list its ID.
	}
	if f.Runs == 0 && f.Note != "" {
		text += display.Wrap("    "+fileText(f), 8)
	}
	// This caveat is about the seeds' runs, so omit it if another run is shown. A shrunk run keeps a faulty server only
	// if the failure seems to need one.
	if f.FaultyServer && f.Recorded == nil {
		text += display.Wrap("    all of these runs had a faulty server, so the failure may depend on it", 8)
	}
	return text
}

// fileText describes the result of replaying f's file. If the sweep's own seeds hit f, it returns "".
func fileText(f *sweep.Finding) string {
	if f.Runs > 0 {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %s; %s", f.ReplayFile, f.Replay, f.Note), "; ")
}

// runsByScenario lists a finding's failure counts by scenario, highest first, as in "swarm 9, calm 3".
func runsByScenario(f *sweep.Finding) string {
	items := slices.SortedFunc(maps.Keys(f.Scenarios), func(a, b string) int {
		return cmp.Or(cmp.Compare(f.Scenarios[b], f.Scenarios[a]), cmp.Compare(a, b))
	})
	for i, name := range items {
		items[i] += display.NoBreak + display.FormatNumber(f.Scenarios[name])
	}
	return strings.Join(items, ", ")
}
