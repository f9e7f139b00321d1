package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/model/rule"
	"ticketing/sim/spec"
)

// killedRows limits the table to about one screen unless --all is set. Rows that need attention are always printed.
const killedRows = 16

// A table holds the results of a run.
type table struct {
	options *options
	rows    []result
}

func (t *table) count(o outcome) int {
	return t.tally(func(r result) bool { return r.outcome == o }).total
}

// killedAsLabeled reports whether the mutant was caught by the invariant named in its label.
func (r result) killedAsLabeled() bool { return r.kill.Broken&rule.SetOf(r.invariant) != 0 }

// needsAttention reports whether the mutant's outcome was unexpected.
func (r result) needsAttention() bool {
	return r.outcome == notRun || r.outcome == survived || r.isFalseAlarm()
}

func (r result) isFalseAlarm() bool { return r.label == labelLegal && r.outcome == killedBySweep }

// A tally counts results.
type tally struct {
	total           int
	killed          int // killed by a sweep or the model checker
	killedAsLabeled int // caught by the invariant named in the mutant's label
}

// tally counts the results for which include returns true.
func (t *table) tally(include func(result) bool) (n tally) {
	for _, r := range t.rows {
		if !include(r) {
			continue
		}
		n.total++
		if r.outcome == killedBySweep || r.outcome == killedByExplore {
			n.killed++
		}
		if r.killedAsLabeled() && !r.needsAttention() {
			n.killedAsLabeled++
		}
	}
	return n
}

func (t *table) ofInvariant(id string) tally {
	return t.tally(func(r result) bool { return r.invariant == id })
}

// verdict returns an error wrapping errFellShort if the results do not meet the requirements (see shortfalls).
// Otherwise, it returns a plain error if any mutant could not be run.
func (t *table) verdict() error {
	if problems := t.shortfalls(); problems != nil {
		return fmt.Errorf("%w: %s", errFellShort, strings.Join(problems, "; "))
	}
	if n := t.count(notRun); n > 0 {
		return fmt.Errorf("%d mutants could not be run", n)
	}
	return nil
}

// shortfalls checks the results against the following requirements and returns a message for each failure:
//
//   - When the model checker kills a mutant, it must report the labeled invariant, if it can verify that one.
//   - Mutants labeled "legal" must pass.
//   - Without --checks, all other mutants must be killed, except for known survivors.
//   - With --checks, at least --min percent of the mutants must be killed.
//   - With --checks, each selected contract invariant must catch at least one of the mutants written to break it. This
//     does not apply to basic rules when policy checks are also enabled.
func (t *table) shortfalls() (problems []string) {
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	for _, r := range t.rows {
		if r.outcome == killedByExplore && r.verifiable() != 0 && !r.killedAsLabeled() {
			add("%s was not reported as %s", r.name, r.invariant)
		}
		if r.isFalseAlarm() {
			add("the legal variant %s raised a false alarm", r.name)
		}
	}
	if t.options.checks == nil {
		if n := t.count(survived); n > 0 {
			add("%d mutants survived", n)
		}
		return problems
	}

	if n := t.tally(func(r result) bool { return !r.known }); n.killed*100 < n.total*t.options.Min {
		add("%d of %d mutants were killed, less than %d%%", n.killed, n.total, t.options.Min)
	}
	for _, r := range rule.Contract {
		if t.options.checks.Invariants()&rule.SetOf(r.ID) == 0 {
			continue
		}
		// Skip basic rules when policy checks are enabled. Many basic rules have a stricter policy counterpart that
		// would catch their mutants first.
		if r.Kind == rule.Basic && t.options.checks.Has(spec.CheckPolicy) {
			continue
		}
		if n := t.ofInvariant(r.ID); n.total > 0 && n.killedAsLabeled == 0 {
			add("no mutant of %s was reported under that name", r.ID)
		}
	}
	return problems
}

// print writes the totals and one row per mutant. Unexpected results come first, followed by the mutants that were
// hardest to kill. Each row shows the number of seeds and the CPU time needed for a kill (median and maximum across
// seed ranges).
func (t *table) print(w io.Writer, all bool) {
	if t.options.Explore {
		t.printExplored(w)
		return
	}
	fmt.Fprintf(w, "%d mutants: %d killed by a sweep, %d killed by go test, %d known survivors, %d survived, "+
		"%d could not be run\n", len(t.rows), t.count(killedBySweep), t.count(killedByTest), t.count(knownSurvivor),
		t.count(survived), t.count(notRun))
	if n := t.count(passed); n > 0 {
		fmt.Fprintf(w, "%d legal variants passed\n", n)
	}
	if t.options.checks != nil && !t.options.Generic {
		t.printByLabel(w)
	}

	slices.SortFunc(t.rows, func(a, b result) int {
		if a.needsAttention() || b.needsAttention() {
			return cmp.Or(cmp.Compare(a.outcome, b.outcome), cmp.Compare(a.name, b.name))
		}
		return cmp.Or(cmp.Compare(b.seeds.median, a.seeds.median), cmp.Compare(a.name, b.name))
	})
	fmt.Fprintln(w, "  seeds  cpu s     max  cpu s  mutant: killed by")
	for i, r := range t.rows {
		if !all && i >= killedRows && !r.needsAttention() {
			fmt.Fprintf(w, "%d more ended as expected; --all lists them\n", len(t.rows)-i)
			return
		}
		fmt.Fprintf(w, "%7.0f %6.2f %7.0f %6.2f  %s: %s\n",
			r.seeds.median, r.cpu.median, r.seeds.max, r.cpu.max, r.name, r.describe())
	}
}

// printExplored writes the model checker's totals and one row per mutant, sorted by invariant.
func (t *table) printExplored(w io.Writer) {
	fmt.Fprintf(w, "%d mutants: %d killed by explore, %d survived, %d could not be run\n",
		len(t.rows), t.count(killedByExplore), t.count(survived), t.count(notRun))

	slices.SortFunc(t.rows, func(a, b result) int {
		byInvariant := cmp.Compare(rule.SetOf(a.invariant), rule.SetOf(b.invariant))
		return cmp.Or(byInvariant, cmp.Compare(a.name, b.name))
	})
	fmt.Fprintf(w, "%-20s  cpu s  mutant: killed by\n", "invariant")
	for _, r := range t.rows {
		fmt.Fprintf(w, "%-20s %6.2f  %s: %s\n", r.invariant, r.cpu.max, r.name, r.describe())
	}
}

// printByLabel writes kill counts grouped by label and by invariant.
func (t *table) printByLabel(w io.Writer) {
	fmt.Fprintf(w, "\n%-20s  mutants  killed by %v\n", "label", t.options.checks)
	for _, l := range []label{labelRule, labelGuarantee, labelOther} {
		if n := t.tally(func(r result) bool { return r.label == l }); n.total > 0 {
			fmt.Fprintf(w, "%-20s %8d %7d  %.1f%%\n", l, n.total, n.killed, 100*float64(n.killed)/float64(n.total))
		}
	}

	if slices.ContainsFunc(t.rows, func(r result) bool { return r.invariant != "" }) {
		fmt.Fprintf(w, "\n%-20s  mutants  killed  under this name\n", "invariant")
	}
	for _, r := range rule.Contract {
		if n := t.ofInvariant(r.ID); n.total > 0 {
			fmt.Fprintf(w, "%-20s %8d %7d %16d\n", r.ID, n.total, n.killed, n.killedAsLabeled)
		}
	}
	fmt.Fprintln(w)
}

// describe returns the text for the table's "killed by" column.
func (r result) describe() string {
	switch r.outcome {
	case notRun:
		return "ERROR: " + r.problem.Error()
	case survived:
		if breaks := cmp.Or(r.invariant, r.rules); breaks != "" {
			return "SURVIVED, although it breaks " + breaks
		}
		return "SURVIVED"
	case knownSurvivor:
		return "nothing; see survivors.txt"
	case passed:
		return "nothing; it is a legal variant"
	case killedByTest:
		return "go test " + r.test
	case killedByExplore:
		return fmt.Sprintf("%s in step %d of %s", r.kill.Property, r.kill.Steps, r.kill.Scenario)
	}

	text := "sweep, " + r.kill.Property
	if r.kill.Scenario != "" {
		text += fmt.Sprintf(" in seed %d of %s", r.kill.Seed, r.kill.Scenario)
	}
	return text
}
