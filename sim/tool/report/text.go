package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

const seedOnlyNote = "its replay file stores only a seed, and is valid only for this code"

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
	if f.Replay != "" || f.Recorded != nil && !f.Shrunk {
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
	text := timeline.LogText(f.Shown()) + timeline.Describe(f.Shown())
	if f.Shrunk {
		text += "    " + timeline.ShrunkText(f.Example.Length(), f.Recorded.Length()) + "\n"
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
