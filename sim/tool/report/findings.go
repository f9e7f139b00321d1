package report

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// A group holds the failing findings that violate one rule, on one build of one client. One bug usually breaks a rule
// in several ways, each with its own ID, so reports for people have one entry for each group.
type group struct {
	sweep.Finding        // the group's first finding, with Runs summed over the group
	name          string // such as "no-fifo" or "panic in demux.New"
	members       []int  // indices into the findings passed to groupsOf
}

// groupsOf groups the failing ones among the given [Findings], and keeps their order.
func groupsOf(findings []sweep.Finding) (groups []group) {
	for i, f := range findings {
		if !f.Fails() {
			continue
		}
		name := groupName(&f)
		if f.Example.OnlyClient() != findings[0].Example.OnlyClient() {
			name += " of client " + f.Example.ClientName()
		}
		name += onBuild(&f)

		if at := slices.IndexFunc(groups, func(g group) bool { return g.name == name }); at >= 0 {
			groups[at].Runs += f.Runs
			groups[at].members = append(groups[at].members, i)
		} else {
			groups = append(groups, group{Finding: f, name: name, members: []int{i}})
		}
	}
	return groups
}

// groupName returns the property that f violates. For a panic or a crash, it also says where, because one bug rarely
// causes them in several functions.
func groupName(f *sweep.Finding) string {
	switch r := &f.Example; {
	case f.IsLimit():
		return "unknown result (limit of " + r.Property + ")"
	case r.Function != "":
		return r.Property + " in " + r.Function
	case r.Property == adapter.PropertyPanic, r.Property == property.Crash, r.Property == property.SimulatorPanic:
		return f.ID
	}
	return f.Example.Property
}

// String returns the group's entry in a list, such as "causes in 10 seeds".
func (g *group) String() string {
	if g.Runs == 0 {
		return g.name + " in a replay file"
	}
	return g.name + " in " + display.Plural(g.Runs, "seed")
}

const othersHeading = "Other failures, possibly from the same bug"

// replayedLines returns a line for each replay file that the sweeps ran before their seeds, given their [Findings].
func replayedLines(findings []sweep.Finding) (lines []string) {
	for _, f := range findings {
		if !f.Fails() {
			lines = append(lines, fileText(&f))
		}
		for _, name := range f.FailingFiles {
			lines = append(lines, failingFileText(name, &f))
		}
	}
	return lines
}

func failingFileText(name string, f *sweep.Finding) string { return name + " fails with " + f.ID }

// WriteFindings writes the given [Findings] as text, and ignores write errors. The first one comes last and in full,
// if it fails. t is the timeline of its run, or nil if that is not available. The line function formats a headline,
// including its newline.
func WriteFindings(w io.Writer, findings []sweep.Finding, t *timeline.Timeline, line func(string) string) {
	groups := groupsOf(findings)
	var earlier string
	for _, f := range findings {
		if !f.Fails() {
			earlier += line(headline(&f)+": "+f.ID) + line("    "+fileText(&f))
		}
		for _, name := range f.FailingFiles {
			if !slices.ContainsFunc(groups, func(g group) bool { return g.ReplayFile == name }) { // Its command follows.
				earlier += line(failingFileText(name, &f))
			}
		}
	}
	if earlier != "" {
		fmt.Fprint(w, "\n", earlier)
	}
	if len(groups) == 0 {
		return
	}

	first, others := &groups[0], groups[1:]
	if len(others) > 0 {
		fmt.Fprintf(w, "\n%s:\n", othersHeading)
	}
	for _, g := range others {
		entry, command := "  "+g.String()+":", g.Command
		separator := " "
		if len(entry+separator+command) > display.Columns {
			separator = "\n    "
		}
		fmt.Fprintln(w, entry+separator+command)
	}
	fmt.Fprintf(w, "\n%s%s%s\n", line(headline(&first.Finding)+":"), findingText(&findings[0], t), first.Command)
}

// findingText returns the full account of a failing finding. t is the timeline of its run, or nil.
func findingText(f *sweep.Finding, t *timeline.Timeline) string {
	if t != nil {
		shown := *t
		shown.Run.Explanation = slices.Concat(t.Run.Explanation, differenceLines(&f.Example))
		return notesText(f) + shown.RunText()
	}

	// The file's comment holds the account as it was recorded, unless someone has replaced it with their own words.
	file, err := replay.Load(f.ReplayFile)
	hasAccount := err == nil && strings.Contains(file.Comment, timeline.FailPrefix)
	// The comment describes the recorded run. A different failing step, or a Note, means that another run fails now,
	// such as a fuzzed one. A file that this sweep wrote still gives its run.
	isOwn := f.Runs > 0 && f.Recorded == nil
	if hasAccount && (isOwn || file.Step == f.Shown().Step && f.Note == "") {
		return notesText(f) + strings.TrimSuffix(file.Comment, "\n") + "\n"
	}
	return notesText(f) + timeline.LogText(f.Shown()) + timeline.Describe(f.Shown())
}

// differenceLines returns the line that a sweep added to r's evidence if the client also proved nondeterministic, or
// nil. A single replay cannot show that.
func differenceLines(r *sim.Result) []string {
	if r.Property == adapter.PropertyDeterminism || !slices.Contains(r.Violations, adapter.PropertyDeterminism) {
		return nil
	}
	return r.Evidence[len(r.Evidence)-1:]
}

// DrawFinding returns the timeline of a failing finding's run, ready for [WriteRun]. It returns nil if s cannot run the
// finding's replay file, or does not get its failure, as can happen with a different build. A more severe failure is
// returned as an error with an exit status.
//
// A finding without a replay file is drawn only if progress is not nil (see [session.Request]). DrawFinding then
// shrinks its example, and updates the finding to show the shorter run.
func DrawFinding(
	ctx context.Context, s *session.Session, f *sweep.Finding, progress func(done, total uint64),
) (t *timeline.Timeline, err error) {
	// The finding's command passes only the entries that it needs to --known. Use the same list, to get the same run.
	r := session.Request{Page: true}
	if s.Known = f.ReplayKnown; f.ReplayFile == "" && progress != nil {
		s.Known, r.Seen, r.Shrink, r.Progress = f.Example.Known, session.Seen(&f.Example), 1, progress
	} else if r.File, err = replay.Load(f.ReplayFile); err != nil || !f.Fails() {
		return nil, nil
	}

	run, err := s.Investigate(ctx, r)
	isWorse := func(r replay.Recording) bool { return session.IsWorse(&r.Result, &f.Example) }
	if run.Fails() && slices.ContainsFunc(append(run.Others, run.Recording), isWorse) {
		return nil, errors.Join(err, run.Err())
	}
	if t = run.Timeline; !run.State.Fails() || run.Result.ID() != f.ID || t.Figures == nil {
		return nil, err
	}

	if r.Seen != nil {
		f.SetShrunk(&run)
		f.Command = findingCommand(f)
	}
	if t.Run.Command, t.Run.ShrinkNote = f.Command, f.ShrinkNote; f.Shrunk {
		t.Run.Shrunk = f.Example.Length()
	}
	t.Figures.History = "" // One visualization for each finding would make a report slow to load.
	return t, err
}
