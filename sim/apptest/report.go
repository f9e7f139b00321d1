package apptest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/gotest"
)

// repeats is how often a failing seed runs again, to tell how reliably it fails.
const repeats = 10

// test runs the seed, and explains any failure in s.t, which is a subtest of parent. lastPassed is the latest seed
// that passed, or nil.
func (s subject) test(parent *testing.T, lastPassed *uint64) result {
	s.t.Helper()
	hadFailed := parent.Failed()
	r := s.runSeed()

	switch {
	case s.t.Failed(): // The race detector has printed its report.
		s.fail(r.failure, s.command(false))
	case parent.Failed() && !hadFailed:
		s.fail("the enclosing test failed during this seed; to get a shrunk run, report to the World, not to t",
			s.timeline(r), s.command(false))
	case r.isStuck:
		s.fail(r.failure, s.command(false))
	case r.failure != "":
		s.explain(r, lastPassed)
	case r.isSkipped:
		s.t.SkipNow()
	case s.showsAll:
		s.t.Log("\n" + display.Inert(s.timeline(r)))
	}
	return r
}

// explain repeats and shrinks the failing run r, and reports it.
func (s subject) explain(r result, lastPassed *uint64) {
	s.t.Helper()
	again := 0
	for range repeats {
		if s.fails(s.seed) {
			again++
		}
	}
	shrunk := s.shrink(r)

	summary := fmt.Sprintf("shrunk from %s to %d", display.Plural(len(r.injected), "fault"), len(shrunk.injected))
	if len(shrunk.injected) == 0 {
		summary = "it fails without any fault"
	}
	summary += fmt.Sprintf("; the seed failed again in %d of %d runs", again, repeats)

	var advice string
	switch {
	case again < repeats:
		advice = "a seed does not fix map order, the program's own randomness, or the order of goroutines in an instant"
	case lastPassed != nil && s.fails(*lastPassed):
		advice = fmt.Sprintf("seed %d passed, but fails now too; create all state inside the program", *lastPassed)
	case slices.ContainsFunc(shrunk.injected, func(f fault) bool { return kinds[f.kind].stalls }):
		advice = "if your store cannot fence, set Options.NoPauses"
	}
	s.fail(shrunk.failure, summary, advice, s.timeline(shrunk), s.command(again < repeats))
}

// fails runs the program with the given seed, and reports whether it fails.
func (s subject) fails(seed uint64) bool {
	s.seed = seed
	return s.runSeed().failure != ""
}

// fail fails the seed's subtest with the given paragraphs, of which some may be empty.
func (s subject) fail(paragraphs ...string) {
	s.t.Helper()
	var lines []string
	for _, p := range paragraphs {
		if p != "" {
			lines = append(lines, strings.TrimRight(p, "\n"))
		}
	}
	s.t.Error(display.Inert(strings.Join(lines, "\n")))
}

func (s subject) timeline(r result) string {
	if s.showsAll {
		return r.timeline.String()
	}
	excerpt := r.timeline.excerpt(screenful)
	if len(excerpt.events) < len(r.timeline.events) {
		return fmt.Sprintf("%sto see all %s, add -v:", excerpt, display.Plural(excerpt.total, "event"))
	}
	return excerpt.String()
}

// command returns the command that runs the seed again, and does so many times if its failure is flaky.
//
// The seed's pattern has no anchor, because a second Run in one test gets subtests with a suffix, as in "seed=7#01".
func (s subject) command(isFlaky bool) string {
	parent, _, _ := strings.CutLast(s.t.Name(), "/")
	args := []string{"-run", fmt.Sprintf("%s/seed=%d", gotest.Pattern(parent), s.seed)}
	if isFlaky {
		args = append(args, "-count=100", "-failfast")
	}
	return gotest.Command(args...)
}

// A tally sums the runs of several seeds.
type tally struct {
	seeds  int
	faults [len(kinds)]int
	counts
}

func (t *tally) add(r result) {
	t.seeds++
	t.grants += r.grants
	t.expiries += r.expiries
	t.overtaken += r.overtaken
	t.calls += r.calls
	for _, f := range r.injected {
		t.faults[f.kind]++
	}
}

func (t *tally) String() string {
	var names []string
	totals := map[string]int{}
	for k, n := range t.faults {
		names = append(names, kinds[k].name)
		totals[kinds[k].name] += n
	}
	var faults []string
	for _, name := range slices.Compact(names) {
		faults = append(faults, strings.ReplaceAll(display.Plural(totals[name], name), " ", display.NoBreak))
	}

	text := fmt.Sprintf("%s: %s, %s, %s, %s\n", display.Plural(t.seeds, "seed"), display.Plural(t.grants, "grant"),
		display.Plural(t.expiries, "expired lease"), display.Plural(t.overtaken, "overtaken holder"),
		display.Plural(t.calls, "store call"))
	text += display.Wrap("faults: "+strings.Join(faults, ", "), 4)
	if t.calls == 0 {
		text += "nothing used Process.Call, so no fault came between two operations on a store"
	}
	return strings.TrimSpace(text)
}
