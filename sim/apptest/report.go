package apptest

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/gotest"
)

// repeats is how often a failing seed runs again, to tell how reliably it fails.
const repeats = 10

// test runs the seed under its planned faults, and explains any failure in s.t, which is a subtest of parent.
func (s subject) test(parent *testing.T) result {
	s.t.Helper()
	hadFailed := parent.Failed()
	faults := plan(s.seed, s.options.NoPauses)
	r := s.run(faults)

	switch {
	case s.t.Failed(): // The race detector has printed its report.
		s.fail(r.failure, s.command(false))
	case parent.Failed() && !hadFailed:
		s.fail("the enclosing test failed during this seed; to get a shrunk run, report to the World, not to t",
			s.timeline(r), s.command(false))
	case r.isStuck:
		s.fail(r.failure, s.command(false))
	case r.failure != "":
		s.explain(faults, r)
	case s.showsAll:
		s.t.Log("\n" + display.Inert(s.timeline(r)))
	}
	return r
}

// explain repeats and shrinks the failing run r, which had the given faults planned, and reports it.
func (s subject) explain(faults []fault, r result) {
	s.t.Helper()
	again := 0
	for range repeats {
		if s.run(faults).failure != "" {
			again++
		}
	}
	shrunk := s.shrink(r)

	size := fmt.Sprintf("shrunk from %s to %d", display.Plural(len(r.injected), "fault"), len(shrunk.injected))
	if len(shrunk.injected) == 0 {
		size = "it fails without any fault"
	}
	recurrence := fmt.Sprintf("%s; the seed failed again in %d of %d runs", size, again, repeats)
	if again < repeats {
		recurrence += "\na seed does not fix the order of goroutines within an instant, map order or other randomness"
	}
	s.fail(shrunk.failure, recurrence, s.timeline(shrunk), s.command(again < repeats))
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
	t.calls += r.calls
	for _, f := range r.injected {
		t.faults[f.kind]++
	}
}

func (t *tally) String() string {
	var faults []string
	for k, n := range t.faults {
		faults = append(faults, strings.ReplaceAll(display.Plural(n, kinds[k].name), " ", display.NoBreak))
	}
	return fmt.Sprintf("%s: %s, %s, %s\n%s", display.Plural(t.seeds, "seed"), display.Plural(t.grants, "grant"),
		display.Plural(t.expiries, "expired lease"), display.Plural(t.calls, "store call"),
		strings.TrimSpace(display.Wrap("faults: "+strings.Join(faults, ", "), 4)))
}
