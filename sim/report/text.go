package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// Describe returns several lines about a failure: the verdict, the violated property, the evidence, and the step and
// virtual time at which it was detected.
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

// TooLong explains why a replay file is Seeded.
const TooLong = "the run is too long to record, so the file names it by its seed, which is valid for this build only"

// Comment is a [sweep.CommentFunc]. It returns the timeline of f, followed by the description of its result.
func Comment(s *sweep.Session, f *replay.File, res *sim.Result) string {
	switch {
	case sweep.Crashed(res): // Recording a timeline would repeat the crash, which can take seconds.
		return Describe(res)
	case f.Seeded:
		return TooLong + "\n" + Describe(res)
	}
	return timeline.Of(s, f).Text() + Describe(res)
}

// Limits that keep the output of WriteFindings on one screen.
const (
	textFindingsMax = 6
	textColumnsMax  = 110
)

// WriteFindings writes up to six findings as text, each with a command that reproduces it. If the first finding
// currently fails, it is described in full. Write errors are ignored.
func WriteFindings(w io.Writer, findings []sweep.Finding) {
	separator := "\n"
	for i, f := range findings {
		fmt.Fprint(w, separator)
		separator = ""

		command := findingCommand(&f)
		if filepath.IsLocal(f.ReplayFile) {
			command = ReplayCommand(f.ReplayFile, f.Example.Spec)
		}

		switch {
		case i == textFindingsMax:
			fmt.Fprintf(w, "%s: --json prints all\n", Plural(len(findings)-i, "more finding"))
			return
		case i == 0 && f.State.Fails():
			fmt.Fprintf(w, "%s:\n%s    runs by scenario: %s\n%s\n",
				headline(&f), Describe(&f.Example), runsByScenario(&f), command)
			separator = "\n"
		default:
			fmt.Fprintf(w, "%s\n    %s\n", headline(&f)+": "+truncate(f.Signature, textColumnsMax), command)
		}
		fmt.Fprint(w, relatedText(&f))
	}
}

// relatedText lists the other symptoms of a finding, one on each line.
func relatedText(f *sweep.Finding) string {
	if len(f.Related) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("    probably the same bug:\n")
	for _, r := range f.Related {
		if r.Commit == f.Commit {
			r.Commit = ""
		}
		fmt.Fprintf(&b, "      %s: %s\n", headline(&r), truncate(r.Signature, textColumnsMax))
	}
	return b.String()
}

// headline summarizes a finding in one line, such as "new: 12 runs fail like seed 7".
func headline(f *sweep.Finding) string {
	line := FormatNumber(f.Runs) + " runs fail"
	if !f.State.Fails() {
		line = Plural(f.Runs, "run") + " failed"
	} else if f.Runs == 1 {
		line = "1 run fails"
	}
	if f.State != "" {
		line = string(f.State) + ": " + line
	}
	line += fmt.Sprintf(" like seed %d%s", f.Example.Seed, AtCommit(f.Commit))

	if e := f.Evidence; e != nil {
		counted := "seeds"
		if e.Replay == sweep.Passes {
			counted = "new seeds"
		}
		line += fmt.Sprintf("; clean seeds since then: %s of %s needed (only %s with the same settings count)",
			FormatNumber(min(e.Clean, e.Needed)), FormatNumber(e.Needed), counted)
		if e.Replay != "" {
			line += "; its replay file " + string(e.Replay)
		}
	}
	return line
}

// runsByScenario lists the failing runs of a finding in descending order, such as "swarm 9, calm 3".
func runsByScenario(f *sweep.Finding) string {
	items := slices.SortedFunc(maps.Keys(f.Scenarios), func(a, b string) int {
		return cmp.Or(cmp.Compare(f.Scenarios[b], f.Scenarios[a]), cmp.Compare(a, b))
	})
	for i, name := range items {
		items[i] += " " + FormatNumber(f.Scenarios[name])
	}
	return strings.Join(items, ", ")
}

// truncate shortens text to at most n runes, marking the cut with an ellipsis.
func truncate(text string, n int) string {
	if runes := []rune(text); len(runes) > n {
		return string(runes[:n-1]) + "…"
	}
	return text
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
