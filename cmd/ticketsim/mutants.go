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
	"strings"

	"ticketing/cmd/internal/mutants"
)

type mutantsCmd struct {
	Dir     string `placeholder:"DIR" help:"Plant the bugs of DIR: NAME.patch is the output of git diff for one."`
	Only    string `default:"*" placeholder:"GLOB" help:"Plant the bugs, or change the functions, with such names."`
	Generic bool   `help:"Plant small changes of the client's core instead, or with --only 'client/*' of the rest."`
	Ranges  int    `default:"3" placeholder:"N" help:"Search N ranges of seeds for each bug (default ${default})."`
	Worlds  int    `default:"200,000" placeholder:"N" help:"Run at most N worlds in one range (default ${default})."`
	Jobs    int    `default:"0" placeholder:"N" help:"Search for N bugs at a time (default 0: one for each processor)."`
	All     bool   `help:"List all bugs, not only those that are the hardest to notice."`
	Table   string `placeholder:"FILE" help:"Also write the list of all bugs to FILE."`
}

func (c *mutantsCmd) Run(t *tool) error {
	c.Jobs = cmp.Or(c.Jobs, runtime.GOMAXPROCS(0))
	if c.Ranges < 1 || c.Worlds < 1 || c.Jobs < 1 {
		return errors.New("--ranges and --worlds must be above 0, and --jobs not below 0")
	}
	if _, err := path.Match(c.Only, ""); err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	var s mutantsSummary
	p := t.begin(work{unit: "bugs"})
	p.update(0, 1, "building")
	o := mutants.Options{Dir: c.Dir, Only: c.Only, Generic: c.Generic, Ranges: c.Ranges, Seeds: c.Worlds, Jobs: c.Jobs}
	err := mutants.Run(t.ctx, o, func(r mutants.Result, total int) {
		s.add(r)
		p.update(uint64(len(s.bugs)), uint64(total), fmt.Sprintf("%d survived", s.survived))
	})
	p.end()
	switch {
	case t.ctx.Err() != nil:
		err = context.Cause(t.ctx)
	case err == nil && len(s.bugs) == 0:
		err = exitWith(statusUndecided, "--only: no name matches %q", c.Only)
	}
	if len(s.bugs) > 0 {
		s.print(t.out, c.All)
	}
	if len(s.bugs) > 0 && c.Table != "" {
		var b bytes.Buffer
		s.print(&b, true)
		err = errors.Join(err, os.WriteFile(c.Table, b.Bytes(), 0o666))
	}
	return errors.Join(err, s.check())
}

type mutantsSummary struct {
	bugs             []mutants.Result
	survived, failed int
}

func (s *mutantsSummary) add(r mutants.Result) {
	s.bugs = append(s.bugs, r)
	switch {
	case r.Err != nil:
		s.failed++
	case !r.Killed:
		s.survived++
	}
}

func (s *mutantsSummary) check() (err error) {
	if s.failed > 0 {
		err = fmt.Errorf("%d bugs could not be tried", s.failed)
	}
	if s.survived > 0 {
		err = errors.Join(err, exitWith(statusViolation, "%d bugs survived", s.survived))
	}
	return err
}

// mutantsListed is the number of bugs that are listed: they fit on a screen.
const mutantsListed = 16

// print writes the verdict and a row for each bug, the hardest to notice first: the median over the ranges, and the
// worst of them.
func (s *mutantsSummary) print(w io.Writer, all bool) {
	fmt.Fprintf(w, "%d bugs: %d noticed, %d survived, %d could not be tried\n",
		len(s.bugs), len(s.bugs)-s.survived-s.failed, s.survived, s.failed)
	slices.SortStableFunc(s.bugs, func(a, b mutants.Result) int {
		return cmp.Or(-cmp.Compare(hardness(&a), hardness(&b)), -cmp.Compare(a.Seeds, b.Seeds))
	})
	fmt.Fprintf(w, "%7s %6s %7s %6s  %s\n", "worlds", "cpu s", "worst", "cpu s", "bug and what noticed it")
	for i, r := range s.bugs {
		if i == mutantsListed && !all {
			fmt.Fprintf(w, "%d more were noticed sooner: see them with --all\n", len(s.bugs)-i)
			return
		}
		by := r.Property
		switch {
		case r.Err != nil:
			by = "ERROR: " + r.Err.Error()
		case !r.Killed:
			by = "SURVIVED, although it breaks " + cmp.Or(r.Rule, "the client")
		case r.Scenario != "":
			by += fmt.Sprintf(", %s seed %d", r.Scenario, r.Seed)
			if r.Names != "-" && r.Rule != "" && !slices.Contains(strings.Split(r.Rule, ", "), r.Names) {
				by += fmt.Sprintf(", NAMES %s instead of %s", r.Names, r.Rule)
			}
		}
		fmt.Fprintf(w, "%7d %6.2f %7d %6.2f  %s: %s\n", r.Seeds, r.CPU.Seconds(), r.Worst.Seeds,
			r.Worst.CPU.Seconds(), r.Name, by)
	}
}

func hardness(r *mutants.Result) int {
	switch {
	case r.Err != nil:
		return 2
	case !r.Killed:
		return 1
	}
	return 0
}
