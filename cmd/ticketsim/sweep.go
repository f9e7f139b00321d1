package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

type sweepCmd struct {
	Seeds       *sweep.Range   `placeholder:"A..B" help:"The seeds A to B-1 (default 0..10000, or with --for no end)."`
	For         *time.Duration `placeholder:"DURATION" help:"End after this time, for example 10m."`
	Scenario    string         `placeholder:"NAME" help:"The scenario (default mix). An unknown name lists them."`
	Jobs        int            `placeholder:"N" help:"Worlds at a time (default one for each processor)."`
	MaxFindings int            `placeholder:"N" default:"10" help:"End after N kinds of failures (default ${default})."`
	Out         string         `placeholder:"DIR" help:"Keep results and findings in DIR, and go on from there."`
	Shard       *sweep.Shard   `placeholder:"I/N" help:"Run the part of machine I of N (see JOB_COMPLETION_INDEX)."`
	Counters    bool           `help:"Print how often each thing happened."`
	JSON        bool           `name:"json" help:"Print the result as one JSON object."`
}

func (c *sweepCmd) Run(t *tool) error {
	scenario, err := findScenario(c.Scenario)
	switch {
	case err != nil:
		return err
	case c.For != nil && *c.For <= 0:
		return fmt.Errorf("--for: %v is not above 0", *c.For)
	case c.Jobs < 0 || c.Jobs > 1024:
		return fmt.Errorf("--jobs: %d is not in 0..1024", c.Jobs)
	case c.MaxFindings < 1:
		return fmt.Errorf("--max-findings: %d is not a number above 0", c.MaxFindings)
	}
	c.Jobs = cmp.Or(c.Jobs, runtime.GOMAXPROCS(0))
	if scenario == sim.FullClient {
		if err := t.loadFullClient(); err != nil {
			return err
		}
	}
	plan, err := c.plan(scenario)
	if err != nil {
		return err
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // worlds keep little memory: a collection costs more than it frees
	}
	r, err := c.sweep(t, plan)
	if r == nil {
		return err
	}
	err = errors.Join(err, r.check(t.ctx))
	if c.JSON {
		t.encode(&r.Chunk)
		return err
	}
	r.print(t.out)
	report.WriteFindings(t.out, r.found)
	if c.Counters {
		printCounters(t.out, r.Probes)
	}
	return err
}

// plan is what the flags and the environment ask for.
func (c *sweepCmd) plan(scenario string) (sweep.Plan, error) {
	p := sweep.Plan{Build: sweep.Build(scenario), Scenario: scenario, Seeds: sweep.Range{To: 10_000}}
	p.Timed = c.For != nil
	if p.Timed {
		p.Seeds.To = math.MaxUint64
	}
	if c.Seeds != nil {
		p.Seeds = *c.Seeds
	}
	if c.Shard != nil {
		p.Shard = *c.Shard
		return p, nil
	}
	index := os.Getenv("JOB_COMPLETION_INDEX") // of a pod of an Indexed Job, from 0
	if index == "" {
		return p, nil
	}
	number, err := strconv.ParseUint(index, 10, 32)
	if err == nil {
		err = p.Shard.UnmarshalText(fmt.Appendf(nil, "%d/%s", number+1, os.Getenv("JOB_COMPLETIONS")))
	}
	if err != nil {
		err = fmt.Errorf("JOB_COMPLETION_INDEX is set: set JOB_COMPLETIONS as well, or --shard: %w", err)
	}
	return p, err
}

// shrinkPart is the part of the time of --for that is left for shrinking if there are findings: a tenth.
const shrinkPart = 10

// sweep runs a plan. The error is one of the directory; without a report, nothing ran.
func (c *sweepCmd) sweep(t *tool, plan sweep.Plan) (*sweepReport, error) {
	o := sweep.Options{
		Scenario: plan.Scenario, Seeds: plan.Seeds, Shard: plan.Shard, ChunkSeeds: t.chunkSeeds,
		Workers: c.Jobs, FindingsMax: c.MaxFindings, NewRunner: t.newRunner,
	}
	var store *sweep.Store
	if c.Out != "" {
		p := t.begin(work{unit: "reading what earlier sweeps found, and running their cases"})
		var err error
		if store, err = sweep.OpenStore(c.Out, t.newRunner, report.Comment); err == nil {
			defer store.Close()
			plan.Program, err = sweep.ProgramHash()
			plan.Program += t.program
		}
		if err == nil {
			o.Skip, err = store.Begin(plan, plan.Timed && c.Seeds == nil)
		}
		if p.end(); err != nil {
			return nil, fmt.Errorf("--out: %w", err)
		}
		o.Known = store.Tonight(plan)
		o.Chunk = store.AddChunk
	}
	ctx, limit := t.ctx, time.Duration(0) // of the worlds, and of shrinking what they find
	if c.For != nil {
		var cancel func()
		limit = *c.For
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	p := t.begin(work{unit: "worlds", limit: limit})
	worlds := o.Seeds.To - o.Seeds.From - min(o.Seeds.To-o.Seeds.From, o.Skip.Seeds())
	worlds /= max(1, o.Shard.Count)
	o.Progress = func(done uint64, kinds int) {
		p.update(done, worlds, fmt.Sprintf("findings: %d", kinds))
		if store != nil && limit > 0 && kinds > 0 && time.Since(p.began) > limit-limit/shrinkPart {
			stop()
		}
	}
	total, err := sweep.Run(running, o)
	p.end()
	var early error
	switch {
	case errors.Is(err, sweep.ErrFindingsMax):
		early, err = exitWith(statusUndecided, "--max-findings %d ended the sweep early", c.MaxFindings), nil
	case errors.Is(err, sweep.ErrHang):
		early, err = exitWith(statusUndecided, "%v", err), nil
	}
	r := &sweepReport{Chunk: total, shard: plan.Shard, ran: total.Seeds, took: time.Since(p.began)}
	r.found = report.SortFindings(total.Findings)
	if store != nil {
		// What is reported is what the directory has.
		r.Chunk = &store.Total(&plan).Chunk
		if err == nil {
			p := t.begin(work{unit: fmt.Sprintf("shrinking %d findings", len(r.Findings))})
			err = store.AddReplayFiles(ctx, r.Findings, c.Jobs)
			p.end()
		}
		fixed := func(f sweep.Finding) bool { return !f.State.Fails() }
		r.found = slices.DeleteFunc(report.SortFindings(store.Findings()), fixed)
		if err != nil {
			err = fmt.Errorf("--out: %w", err)
		}
	}
	return r, errors.Join(err, early)
}

// findScenario returns a scenario by its name. The default has the name "".
func findScenario(name string) (string, error) {
	all := sim.Scenarios()
	switch {
	case name == "":
		return all[0], nil
	case name == sim.FullClient:
		return name, nil
	case !slices.Contains(all, name):
		return "", fmt.Errorf("--scenario: unknown scenario %q, not %s, and not one of %s", name,
			sim.FullClient, strings.Join(all, ", "))
	}
	return name, nil
}
