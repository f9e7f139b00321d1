package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/cmd/internal/mutants"
	"ticketing/sim"
)

type mutantsCmd struct {
	Dir     string `placeholder:"DIR" help:"Read the mutants from DIR/*.patch, each the output of git diff."`
	Only    string `default:"*" placeholder:"GLOB" help:"Select patches by name, or functions with --generic."`
	Generic bool   `help:"Generate syntactic mutants of the client core, or of package client with --only 'client/*'."`
	Ranges  int    `default:"3" placeholder:"N" help:"Sweep N seed ranges per mutant (default ${default})."`
	Seeds   int    `default:"200,000" placeholder:"N" help:"Run at most N seeds per range (default ${default})."`
	Jobs    int    `placeholder:"N" help:"Run N mutants in parallel (default: one per CPU)."`
	All     bool   `help:"List all mutants, not only the hardest to kill."`
	Table   string `placeholder:"FILE" help:"Also write the list of all mutants to FILE."`

	Reproduce bool `help:"Require that the command that a sweep prints shows the same failure in a new process."`
	Explore   bool `help:"Only run the model checker, on the mutants that name a scope."`

	Client string          `placeholder:"CLIENT" help:"Select the mutants of one client: core, full or ./package."`
	Label  []mutants.Label `enum:"rule,guarantee,policy,other" help:"Select mutants by label: ${enum}."`
	Checks sim.Checks      `placeholder:"LIST" help:"Only sweep, with these checks, and report the kills by rule."`
	Min    int             `default:"100" placeholder:"PERCENT" help:"With --checks, the share of mutants to kill."`
}

// mutantRows is the number of killed mutants that are listed without --all. They fit on one screen.
const mutantRows = 16

// Run implements "ticketsim mutants".
func (c *mutantsCmd) Run(t *tool) error {
	c.Jobs = cmp.Or(c.Jobs, runtime.GOMAXPROCS(0))
	if min(c.Ranges, c.Seeds, c.Jobs) < 1 {
		return errors.New("--ranges, --seeds and --jobs must be positive")
	}
	if c.Min < 0 || c.Min > 100 {
		return errors.New("--min must be between 0 and 100")
	}
	if c.Explore && (c.Generic || c.Reproduce || c.Checks != 0) {
		return errors.New("--explore cannot be combined with --generic, --reproduce or --checks")
	}
	if _, err := path.Match(c.Only, ""); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	if err := c.checkFiles(t); err != nil {
		return err
	}

	o := mutants.Options{
		Dir: c.Dir, Only: c.Only, Generic: c.Generic, Client: c.Client, Labels: c.Label,
		Checks: c.Checks, Ranges: c.Ranges, Seeds: c.Seeds, Jobs: c.Jobs, Reproduce: c.Reproduce, Explore: c.Explore,
	}
	table := mutantTable{options: o, count: map[mutants.Outcome]int{}}
	p := t.begin(work{unit: "mutants"})
	p.update(0, 1, "building")
	err := mutants.Run(t.ctx, o, func(r mutants.Result, total int) {
		table.rows = append(table.rows, r)
		table.count[r.Outcome]++
		p.update(uint64(len(table.rows)), uint64(total), fmt.Sprintf("%d survived", table.count[mutants.Survived]))
	})
	p.end()

	err = cmp.Or(context.Cause(t.ctx), err)
	if len(table.rows) == 0 {
		return cmp.Or(err, exitWith(statusUnknown, "no mutant matches --only, --client and --label"))
	}

	table.print(t.out, c.All)
	if c.Table != "" {
		var b bytes.Buffer
		table.print(&b, true)
		err = errors.Join(err, os.WriteFile(c.Table, b.Bytes(), 0o666))
	}

	return errors.Join(err, table.verdict(c.Min))
}

// checkFiles returns an error if --dir cannot be read, or if --table cannot be written or may overwrite a patch.
func (c *mutantsCmd) checkFiles(t *tool) error {
	if filepath.Ext(c.Table) == ".patch" {
		return fmt.Errorf("--table: %s has the name of a patch", c.Table)
	}
	var patches []string
	if c.Dir != "" {
		entries, err := os.ReadDir(c.Dir)
		if err != nil {
			return fmt.Errorf("--dir: %w", err)
		}
		for _, e := range entries {
			if filepath.Ext(e.Name()) == ".patch" {
				patches = append(patches, filepath.Join(c.Dir, e.Name()))
			}
		}
	}
	return t.checkOutputs(patches, output{flag: "--table", name: c.Table})
}

type mutantTable struct {
	options mutants.Options
	rows    []mutants.Result
	count   map[mutants.Outcome]int
}

func (t *mutantTable) ofLabel(l mutants.Label) mutants.Tally {
	return mutants.Count(t.rows, func(m *mutants.Mutant) bool { return m.Label == l })
}

func (t *mutantTable) ofInvariant(id string) mutants.Tally {
	return mutants.Count(t.rows, func(m *mutants.Mutant) bool { return m.Invariant == id })
}

// verdict returns an error if the results fall short. With all checks, every mutant must be killed. With a selection,
// minPercent of the harmful ones must be, each invariant must report one of its mutants, and no alarm may be false.
// The model checker must kill every mutant, under the name in its label.
func (t *mutantTable) verdict(minPercent int) (err error) {
	fail := func(format string, args ...any) { err = errors.Join(err, exitWith(statusViolation, format, args...)) }
	if n := t.count[mutants.NotRun]; n > 0 {
		err = fmt.Errorf("%d mutants could not be run", n)
	}

	for _, r := range t.rows {
		if r.Outcome == mutants.KilledByExplore && r.Invariant != "" && !r.Named() {
			fail("%s was not reported as %s", r.Name, r.Invariant)
		}
	}
	if t.options.Checks == 0 {
		if n := t.count[mutants.Survived]; n > 0 {
			fail("%d mutants survived", n)
		}
		return err
	}

	harmful := mutants.Count(t.rows, func(m *mutants.Mutant) bool { return !t.options.ShouldSurvive(m) })
	if harmful.Killed*100 < harmful.Total*minPercent {
		fail("%d of %d mutants were killed, less than %d%%", harmful.Killed, harmful.Total, minPercent)
	}
	for _, id := range invariant.IDs {
		if n := t.ofInvariant(id); n.Total > 0 && n.Named == 0 {
			fail("no mutant of %s was reported under that name", id)
		}
	}
	if n := mutants.Count(t.rows, t.options.ShouldSurvive).Killed; n > 0 {
		fail("%d policy mutants were killed: a false alarm, a broken trait or a wrong label", n)
	}
	return err
}

// needsAttention reports whether a mutant did not end as it should.
func (t *mutantTable) needsAttention(r mutants.Result) bool {
	if t.options.ShouldSurvive(r.Mutant) {
		return r.Outcome != mutants.Survived
	}
	return r.Outcome <= mutants.Survived
}

// print writes the totals and one row per mutant: those that need attention, and then the hardest to kill. A row shows
// the seeds and CPU time that a kill took, as the median and the maximum over the seed ranges.
func (t *mutantTable) print(w io.Writer, all bool) {
	if t.options.Explore {
		t.printExplored(w)
		return
	}
	fmt.Fprintf(w, "%d mutants: %d killed by a sweep, %d killed by go test, %d survived, %d could not be run\n",
		len(t.rows), t.count[mutants.KilledBySweep], t.count[mutants.KilledByTest], t.count[mutants.Survived],
		t.count[mutants.NotRun])
	if t.options.Checks != 0 {
		t.printByLabel(w)
	}

	rank := func(r mutants.Result) int {
		switch {
		case t.needsAttention(r):
			return 0
		case r.Outcome == mutants.Survived:
			return 2
		}
		return 1
	}
	slices.SortFunc(t.rows, func(a, b mutants.Result) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(b.Seeds.Median, a.Seeds.Median), cmp.Compare(a.Name, b.Name))
	})

	fmt.Fprintln(w, "  seeds  cpu s     max  cpu s  mutant: killed by")
	for i, r := range t.rows {
		if !all && i >= mutantRows && !t.needsAttention(r) {
			fmt.Fprintf(w, "%d more ended as expected; --all lists them\n", len(t.rows)-i)
			return
		}
		fmt.Fprintf(w, "%7.0f %6.2f %7.0f %6.2f  %s: %s\n",
			r.Seeds.Median, r.CPU.Median, r.Seeds.Max, r.CPU.Max, r.Name, t.describe(r))
	}
}

// printExplored writes the totals of the model checker and one row per mutant, in the order of the invariants.
func (t *mutantTable) printExplored(w io.Writer) {
	fmt.Fprintf(w, "%d mutants: %d killed by explore, %d survived, %d could not be run\n",
		len(t.rows), t.count[mutants.KilledByExplore], t.count[mutants.Survived], t.count[mutants.NotRun])

	rank := func(r mutants.Result) int { return slices.Index(invariant.IDs[:], r.Invariant) }
	slices.SortFunc(t.rows, func(a, b mutants.Result) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Name, b.Name))
	})
	fmt.Fprintf(w, "%-20s  cpu s  mutant: killed by\n", "invariant")
	for _, r := range t.rows {
		fmt.Fprintf(w, "%-20s %6.2f  %s: %s\n", r.Invariant, r.CPU.Max, r.Name, t.describe(r))
	}
}

// printByLabel writes the kills for each label, and for each invariant that a label names.
func (t *mutantTable) printByLabel(w io.Writer) {
	fmt.Fprintf(w, "\n%-20s  mutants  killed by %v\n", "label", t.options.Checks)
	for _, l := range []mutants.Label{mutants.Rule, mutants.Guarantee, mutants.Policy, mutants.Other} {
		if n := t.ofLabel(l); n.Total > 0 {
			fmt.Fprintf(w, "%-20s %8d %7d  %.1f%%\n", l, n.Total, n.Killed, 100*float64(n.Killed)/float64(n.Total))
		}
	}

	if slices.ContainsFunc(t.rows, func(r mutants.Result) bool { return r.Invariant != "" }) {
		fmt.Fprintf(w, "\n%-20s  mutants  killed  under this name\n", "invariant")
	}
	for _, id := range invariant.IDs {
		if n := t.ofInvariant(id); n.Total > 0 {
			fmt.Fprintf(w, "%-20s %8d %7d %16d\n", id, n.Total, n.Killed, n.Named)
		}
	}
	fmt.Fprintln(w)
}

func (t *mutantTable) describe(r mutants.Result) string {
	harmless := t.options.ShouldSurvive(r.Mutant)
	switch {
	case r.Outcome == mutants.NotRun:
		return "ERROR: " + r.Err.Error()
	case r.Outcome == mutants.Survived && harmless:
		return "nothing; it only changes policy"
	case r.Outcome == mutants.Survived:
		return "SURVIVED, although it breaks " + cmp.Or(r.Invariant, r.Rule, "the client")
	case r.Outcome == mutants.KilledByTest:
		return "go test " + r.Test
	case r.Outcome == mutants.KilledByExplore:
		return fmt.Sprintf("%s in step %d of %s", r.Kill.Property, r.Kill.Steps, r.Kill.Scenario)
	}

	text := "sweep, " + r.Kill.Property
	if r.Kill.Scenario != "" {
		text += fmt.Sprintf(" in seed %d of %s", r.Kill.Seed, r.Kill.Scenario)
	}
	if harmless {
		text += ", ALTHOUGH it only changes policy"
	}
	return text
}
