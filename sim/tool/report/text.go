package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// Describe returns a multi-line description of a failure: the verdict, the violated property, the evidence, and the
// step and simulated time at which it was detected.
func Describe(r *sim.Result) string {
	text := fmt.Sprintf("%v of %s", r.Verdict, r.Property)
	if p, ok := property.Find(r.Property); ok {
		text += ": " + p.Statement
	}
	text = trace.WrapNarrow(text, 8)
	for _, line := range r.Evidence {
		text += trace.WrapNarrow("    "+line, 8)
	}
	return fmt.Sprintf("%s    in step %d, at %s s\n", text, r.Step, trace.Seconds(r.At))
}

// ShrunkText describes how one run was shrunk to another, as in "shrunk from 300 steps to 12".
func ShrunkText(from, to *sim.Result) string {
	text := fmt.Sprintf("shrunk from %s to %s", Plural(from.Length(), "step"), FormatNumber(to.Length()))
	if to.Scenario != from.Scenario {
		text += fmt.Sprintf(", in the scenario %s instead of %s", to.Scenario, from.Scenario)
	}
	return text
}

// fileNotes returns the lines that say how f's example was shrunk and saved, if there is anything to say.
func fileNotes(f *sweep.Finding) (lines []string) {
	if f.Shrunk {
		lines = append(lines, ShrunkText(&f.Example, f.Recorded))
	}
	if f.SeedOnly {
		lines = append(lines, seedOnlyNote)
	}
	return lines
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

// Comment is a [sweep.CommentFunc]. It returns the timeline of f, followed by the description of its result.
func Comment(s *session.Session, f *replay.File, res *sim.Result) (string, error) {
	if res.Crashed() || f.Seeded { // Recording a timeline would repeat a crash or a very long run, which takes seconds.
		return Describe(res) + logText(res), nil
	}
	events, err := timeline.Of(s, f)
	if err != nil {
		return "", err
	}
	return events.Text() + Describe(res), nil
}

// textFindingsMax keeps the output of WriteFindings on one screen.
const textFindingsMax = 6

// WriteFindings writes up to six of the given [Findings] as text. Those that still fail are followed by their
// commands. Only the first finding is described in full, and only if it still fails. Write errors are ignored.
// The line function formats each headline, including its newline.
func WriteFindings(w io.Writer, findings []sweep.Finding, line func(string) string) {
	separator := "\n"
	for i, f := range findings {
		fmt.Fprint(w, separator)
		separator = ""

		switch {
		case i == textFindingsMax:
			fmt.Fprintf(w, "%s: use --json to see them all\n", restText(findings[i:]))
			return
		case i == 0 && f.Fails():
			fmt.Fprintf(w, "%s%s%s\n", line(headline(&f)+":"), details(&f), cmp.Or(f.Command, noCommand))
			separator = "\n"
		default:
			fmt.Fprintf(w, "%s    %s\n", line(headline(&f)+": "+f.ID), cmp.Or(f.Command, fileText(&f), noCommand))
		}
	}
}

// restText counts the findings that a list leaves out, and says how many of them no longer fail.
func restText(findings []sweep.Finding) string {
	past := 0
	for _, f := range findings {
		if !f.Fails() && f.Replay != session.Unreadable {
			past++
		}
	}
	switch past {
	case 0:
		return Plural(len(findings), "more finding")
	case len(findings):
		return Plural(past, "more replay file") + " of earlier findings, now passing"
	}
	return fmt.Sprintf("%s, and %s of earlier findings, now passing",
		Plural(len(findings)-past, "more finding"), Plural(past, "replay file"))
}

const noCommand = "no seed or replay file reproduces this by itself"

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
	if showsFile(f) {
		example = "an earlier finding"
	}
	switch f.Runs {
	case 0:
		return "replay of an earlier finding: " + string(f.Replay)
	case 1:
		return "1 run fails like " + example
	}
	return FormatNumber(f.Runs) + " runs fail like " + example
}

// onBuild returns a suffix that identifies f's build, or "" if all findings come from the same build.
func onBuild(f *sweep.Finding) string {
	if f.Build == 0 {
		return ""
	}
	return fmt.Sprintf(" on build %v", f.Build)
}

// details returns the lines that explain a finding.
func details(f *sweep.Finding) string {
	if !f.Fails() {
		return fileText(f) + "\n"
	}
	text := Describe(f.Shown()) + logText(f.Shown())
	for _, note := range fileNotes(f) {
		text += trace.WrapNarrow("    "+note, 8)
	}
	if f.Runs == 0 {
		text += "    its ID is " + f.ID + "\n" // The summary lists only the IDs that seeds hit.
		if f.Note != "" {
			text += trace.WrapNarrow("    "+fileText(f), 8)
		}
		return text
	}
	runs := "    runs by scenario: " + runsByScenario(f)
	if f.FaultyServer && f.Recorded == nil { // A shrunk run has a faulty server only if the failure seems to need one.
		runs += "; all of these runs had a faulty server, so use --shrink to see whether the failure depends on it"
	}
	return text + trace.WrapNarrow(runs, 8)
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
		items[i] += trace.NoBreak + FormatNumber(f.Scenarios[name])
	}
	return strings.Join(items, ", ")
}

// FormatNumber formats n with thousands separators, as in "10,000". [spec.ParseNumber] reads it back.
func FormatNumber[N int | int64 | uint64](n N) string {
	s := strconv.FormatUint(uint64(n), 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Plural formats a count with a regular noun, as in "1 seed" and "2,000 lease expiries". n must not be negative.
func Plural[N int | int64 | uint64](n N, noun string) string {
	text := FormatNumber(n) + " " + noun
	switch {
	case n == 1:
		return text
	case strings.HasSuffix(text, "y") && !strings.HasSuffix(text, "ey"):
		return strings.TrimSuffix(text, "y") + "ies"
	case strings.HasSuffix(text, "sh"):
		return text + "es"
	}
	return text + "s"
}

// List joins the first items with commas, up to the given limit, and counts the rest.
func List[T any](items []T, limit int) string {
	var names []string
	for _, item := range items[:min(len(items), limit)] {
		names = append(names, fmt.Sprint(item))
	}
	list := strings.Join(names, ", ")
	if more := len(items) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
