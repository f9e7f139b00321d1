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
	"ticketing/sim/tool/sweep"
)

// Describe returns a multi-line description of a failure: the verdict, the violated property, the evidence, and the
// step and simulated time at which it was detected.
func Describe(r *sim.Result) string {
	text := fmt.Sprintf("%v of %s", r.Verdict, r.Property)
	if p, ok := property.Find(r.Property); ok {
		text += ": " + p.Statement
	}
	text = trace.Wrap(text, 8)
	for _, line := range r.Evidence {
		text += trace.Wrap("    "+line, 8)
	}
	return fmt.Sprintf("%s    in step %d, at %s s\n", text, r.Step, trace.Seconds(r.At))
}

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

// SeedOnlyText explains why the replay file f stores only a seed instead of the run's random draws.
func SeedOnlyText(f *replay.File) string {
	reason := "the run is too long to record"
	switch {
	case property.NeedsRepeat(f.Property):
		reason = "the run is not deterministic"
	case f.Property == property.AdapterError:
		reason = "an adapter error cut the run short"
	}
	return reason + ", so the file stores only its seed, which is tied to this code version"
}

// Comment is a [sweep.CommentFunc]. It returns the timeline of f, followed by the description of its result.
func Comment(s *sweep.Session, f *replay.File, res *sim.Result) string {
	switch {
	case res.Crashed(): // Recording a timeline would repeat the crash, which can take seconds.
		return Describe(res) + logText(res)
	case f.Seeded:
		return SeedOnlyText(f) + "\n" + Describe(res) + logText(res)
	}
	return timeline.Of(s, f).Text() + Describe(res)
}

// textFindingsMax keeps the output of WriteFindings on one screen.
const textFindingsMax = 6

// WriteFindings writes up to six findings as text. Findings that still fail are followed by a command that reproduces
// them. Only the first finding is described in full, and only if it still fails. Write errors are ignored.
func WriteFindings(w io.Writer, findings []sweep.Finding) {
	separator := "\n"
	for i, f := range findings {
		fmt.Fprint(w, separator)
		separator = ""

		command := findingCommand(&f, true)
		switch {
		case i == textFindingsMax:
			fmt.Fprintf(w, "%s: use --json to see them all\n", Plural(len(findings)-i, "more finding"))
			return
		case i == 0 && f.Fails():
			fmt.Fprintf(w, "%s:\n%s%s\n", headline(&f), details(&f), cmp.Or(command, noCommand))
			separator = "\n"
		default:
			fmt.Fprintf(w, "%s: %s\n    %s\n",
				headline(&f), f.ID, cmp.Or(command, fileText(&f), noCommand))
		}
	}
}

const noCommand = "no seed or replay file reproduces this by itself"

// headline summarizes a finding in a few words, such as "12 runs fail like seed 7" or "no longer reproduces".
func headline(f *sweep.Finding) string {
	code := AtCommit(f.Commit) + onBuild(f)
	switch {
	case f.Runs == 1:
		return fmt.Sprintf("1 run fails like seed %d%s", f.Example.Seed, code)
	case f.Runs > 1:
		return fmt.Sprintf("%s runs fail like seed %d%s", FormatNumber(f.Runs), f.Example.Seed, code)
	case f.Fails(), f.Replay == sweep.Unreadable:
		return "replay of an earlier finding: " + string(f.Replay) + code
	}
	return string(f.Replay) + onBuild(f)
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
	text := Describe(&f.Example) + logText(&f.Example)
	if f.Runs == 0 {
		text += "    its ID is " + f.ID + "\n" // The summary lists only the IDs that seeds hit.
		if f.Note != "" {
			text += trace.Wrap("    "+fileText(f), 8)
		}
		return text
	}
	runs := "    runs by scenario: " + runsByScenario(f)
	if f.FaultyServer {
		runs += "; all of these runs had a faulty server, so use --shrink to see whether the failure depends on it"
	}
	return text + trace.Wrap(runs, 8)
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

// FormatNumber formats n with thousands separators, as in "10,000". [sweep.ParseNumber] reads it back.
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
