package report

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// A bisection tells the reader how to find the commit that introduced a finding.
type bisection struct {
	Intro    string `json:"intro"`    // a sentence that ends with a colon
	Commands string `json:"commands"` // lines for a POSIX shell
	Caveat   string `json:"caveat"`

	finding int // index in Report.Findings
}

// cleanCommit matches a result of [Commit] that git can check out: one that is neither empty nor dirty.
var cleanCommit = regexp.MustCompile(`^[[:xdigit:]]+$`)

// findBisection returns the bisection of the first finding that has one, or nil. The findings come from the counted
// sweeps, and others are the sweeps in the report's history.
func findBisection(findings []sweep.Finding, counted, others []*sweep.Result) *bisection {
	for i, f := range findings {
		// The file must fail with its own ID, and needs draws, because a seed gives another run on each commit.
		if f.ReplayFile == "" || f.SeedOnly || f.IsLimit() || f.Runs == 0 && f.Replay != session.StillFails {
			continue
		}
		if !cleanCommit.MatchString(f.Commit) {
			continue
		}
		for _, red := range counted {
			if filepath.Clean(red.Dir) != filepath.Dir(f.ReplayFile) || red.Commit != f.Commit {
				continue
			}
			if green := lastGreen(f.ID, red, slices.Concat(counted, others)); green != nil {
				b := newBisection(&f, red, green)
				b.finding = i
				return b
			}
		}
	}
	return nil
}

// lastGreen returns the latest sweep before red that passed with the same client, or nil if there is none. It ignores a
// commit on which another sweep of that client failed or met the given violation, because that commit passed by luck.
func lastGreen(id string, red *sweep.Result, all []*sweep.Result) (green *sweep.Result) {
	all = slices.DeleteFunc(slices.Clone(all), func(r *sweep.Result) bool { return r.OnlyClient() != red.OnlyClient() })
	isRed := map[string]bool{red.Commit: true}
	for _, r := range all {
		_, hasViolation := r.Violations[id] // A sweep passes with a known violation.
		if hasViolation || slices.ContainsFunc(sweep.Findings(r), isFailure) {
			isRed[r.Commit] = true
		}
	}

	for _, r := range all {
		if !r.Passed() || isRed[r.Commit] || !cleanCommit.MatchString(r.Commit) || !r.Began.Before(red.Began) {
			continue
		}
		if green == nil || r.Began.After(green.Began) {
			green = r
		}
	}
	return green
}

// isFailure reports whether f still fails, and is not merely a limit.
func isFailure(f sweep.Finding) bool { return f.Fails() && !f.IsLimit() }

// newBisection returns the bisection of f between two sweeps' commits.
func newBisection(f *sweep.Finding, red, green *sweep.Result) *bisection {
	// Git ignores bin, so these files survive every checkout, even if the finding's own file is committed. The program
	// is not called ticketsim, so that an old build does not replace the reader's.
	const program, file = "bin/bisect", "bin/bisect.replay"

	// Pass the whole known list, because a fuzzed run that meets another violation makes git skip the commit.
	run := slices.Concat([]string{"run", file, "--bisect"}, specFlags(red.OnlyClient()), KnownFlag(red.Known))
	test := "go build -o " + program + " ./cmd/ticketsim || exit 125; " + display.ShellCommand(program, run...)
	steps := []string{
		"mkdir -p bin && " + display.ShellCommand("cp --", f.ReplayFile, file),
		// Without "--", git takes a commit that the clone lacks for a path. It also trusts the good commit, but a sweep
		// can miss a rare bug, so we make that commit the first to be tested.
		fmt.Sprintf("git bisect start %s %s -- && git checkout -q %[2]s", red.Commit, green.Commit),
		display.ShellCommand("git bisect run sh -c", test),
	}
	return &bisection{
		Intro: fmt.Sprintf("Commit %s passed on %s UTC. To find the first commit with %s, run this in the "+
			"repository's root:", green.Commit, green.Began.UTC().Format(dateLayout), f.ID),
		Commands: strings.Join(steps, " &&\n") + "\ngit bisect reset",
		Caveat:   fmt.Sprintf("If git calls %s both good and bad, the bug is older.", green.Commit),
	}
}

// BisectText returns the commands that find the commit which introduced a finding, with an explanation. It returns ""
// unless the finding has a recorded run, and its client passed on another commit in an earlier sweep.
func (r *Report) BisectText() string {
	b := r.bisection
	if b == nil {
		return ""
	}
	return "\n" + display.Wrap(b.Intro, 0) + b.Commands + "\n" + display.Wrap(b.Caveat, 0)
}

func (r *Report) bisectMarkdown() string {
	b := r.bisection
	if b == nil {
		return ""
	}
	return escapeMarkdown(b.Intro) + "\n\n" + codeBlock(b.Commands) + escapeMarkdown(b.Caveat) + "\n\n"
}
