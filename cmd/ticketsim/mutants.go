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
	"runtime"
	"slices"

	"ticketing/cmd/internal/mutants"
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
}

// mutantRows is the number of killed mutants that are listed without --all. They fit on one screen.
const mutantRows = 16

// Run implements "ticketsim mutants".
func (c *mutantsCmd) Run(t *tool) error {
	c.Jobs = cmp.Or(c.Jobs, runtime.GOMAXPROCS(0))
	if min(c.Ranges, c.Seeds, c.Jobs) < 1 {
		return errors.New("--ranges, --seeds and --jobs must be positive")
	}
	if _, err := path.Match(c.Only, ""); err != nil {
		return fmt.Errorf("--only: %w", err)
	}

	table := mutantTable{count: map[mutants.Outcome]int{}}
	p := t.begin(work{unit: "mutants"})
	p.update(0, 1, "building")
	o := mutants.Options{Dir: c.Dir, Only: c.Only, Generic: c.Generic, Ranges: c.Ranges, Seeds: c.Seeds, Jobs: c.Jobs}
	err := mutants.Run(t.ctx, o, func(r mutants.Result, total int) {
		table.rows = append(table.rows, r)
		table.count[r.Outcome]++
		p.update(uint64(len(table.rows)), uint64(total), fmt.Sprintf("%d survived", table.count[mutants.Survived]))
	})
	p.end()

	err = cmp.Or(context.Cause(t.ctx), err)
	if len(table.rows) == 0 {
		return cmp.Or(err, exitWith(statusUnknown, "--only: no name matches %q", c.Only))
	}

	table.print(t.out, c.All)
	if c.Table != "" {
		var b bytes.Buffer
		table.print(&b, true)
		err = errors.Join(err, os.WriteFile(c.Table, b.Bytes(), 0o666))
	}

	if n := table.count[mutants.NotRun]; n > 0 {
		err = errors.Join(err, fmt.Errorf("%d mutants could not be run", n))
	}
	if n := table.count[mutants.Survived]; n > 0 {
		err = errors.Join(err, exitWith(statusViolation, "%d mutants survived", n))
	}
	return err
}

type mutantTable struct {
	rows  []mutants.Result
	count map[mutants.Outcome]int
}

// print writes the totals and one row per mutant, the hardest to kill first. A row shows the seeds and CPU time that a
// kill took, as the median and the maximum over the seed ranges.
func (t *mutantTable) print(w io.Writer, all bool) {
	fmt.Fprintf(w, "%d mutants: %d killed by a sweep, %d killed by go test, %d survived, %d could not be run\n",
		len(t.rows), t.count[mutants.KilledBySweep], t.count[mutants.KilledByTest], t.count[mutants.Survived],
		t.count[mutants.NotRun])

	slices.SortFunc(t.rows, func(a, b mutants.Result) int {
		return cmp.Or(
			cmp.Compare(min(a.Outcome, mutants.KilledBySweep), min(b.Outcome, mutants.KilledBySweep)), // kills last
			cmp.Compare(b.Seeds.Median, a.Seeds.Median),
			cmp.Compare(a.Name, b.Name))
	})

	fmt.Fprintln(w, "  seeds  cpu s     max  cpu s  mutant: killed by")
	for i, r := range t.rows {
		if !all && i >= mutantRows && r.Outcome > mutants.Survived {
			fmt.Fprintf(w, "%d more were killed; --all lists them\n", len(t.rows)-i)
			return
		}
		fmt.Fprintf(w, "%7.0f %6.2f %7.0f %6.2f  %s: %s\n",
			r.Seeds.Median, r.CPU.Median, r.Seeds.Max, r.CPU.Max, r.Name, describeOutcome(r))
	}
}

func describeOutcome(r mutants.Result) string {
	switch {
	case r.Outcome == mutants.NotRun:
		return "ERROR: " + r.Err.Error()
	case r.Outcome == mutants.Survived:
		return "SURVIVED, although it breaks " + cmp.Or(r.Rule, "the client")
	case r.Outcome == mutants.KilledByTest:
		return "go test " + r.Test
	case r.Kill.Scenario == "":
		return "sweep, " + r.Kill.Property
	}
	return fmt.Sprintf("sweep, %s in seed %d of %s", r.Kill.Property, r.Kill.Seed, r.Kill.Scenario)
}
