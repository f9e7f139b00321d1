package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

type runCmd struct {
	World    string `arg:"" name:"seed|case|dir" help:"A seed, the file of a case, or a directory of cases."`
	Scenario string `placeholder:"NAME" help:"The scenario of the seed (default mix). An unknown name lists them."`
	Trace    bool   `help:"Print every event."`
	At       *int64 `placeholder:"STEP" help:"Print the state of every part of the world after this step."`
	Shrink   bool   `help:"Look for the shortest run that fails alike, and print its story."`
	Why      bool   `help:"Look for the step that causes the failure."`
	Record   string `placeholder:"FILE" help:"Write the run, shrunk or not, as a new case."`
	Bisect   bool   `help:"End as git bisect run wants it: 0 the case passes, 1 it still fails, 125 it does not apply."`
	HTML     string `name:"html" placeholder:"FILE" help:"Write a page that explains the run, in pictures."`
	JSON     bool   `name:"json" help:"Print the run as JSON lines (go doc ./sim/report/timeline), or an object for each case."`
}

func (c *runCmd) Run(t *tool) error {
	if info, err := os.Stat(c.World); err == nil && info.IsDir() {
		if *c != (runCmd{World: c.World, JSON: c.JSON}) {
			return fmt.Errorf("%s is a directory: only --json goes with it", c.World)
		}
		return c.runDirectory(t)
	}
	r := &runReport{}
	err := c.runOne(t, r)
	if c.Bisect {
		return bisectError(r, err)
	}
	return err
}

func (c *runCmd) runOne(t *tool, r *runReport) error {
	if c.Record != "" {
		if err := checkNew(c.Record); err != nil {
			return fmt.Errorf("--record: %w", err)
		}
	}
	if seed, err := sweep.ParseNumber(c.World); err == nil && c.Scenario == sim.FullClient {
		return c.runFullClient(t, seed, nil)
	} else if old, err := replay.Load(c.World); err == nil && old.Scenario == sim.FullClient {
		return c.runFullClient(t, old.Seed, old)
	}
	s := sweep.NewSession(t.newRunner)
	p := t.begin(work{unit: "running the world"})
	world, err := c.load(s, r)
	if p.end(); err != nil {
		return err
	}
	r.Build = sweep.Build("")
	if c.HTML != "" {
		if err := c.writePage(t, s, world, r.Command); err != nil {
			return fmt.Errorf("--html: %w", err)
		}
	}
	if c.Shrink {
		p := t.begin(work{unit: "steps of shorter runs", atMost: true})
		s.Progress = p.track
		world, err = r.shrink(t.ctx, s, world)
		if p.end(); err != nil {
			return fmt.Errorf("--shrink: %w", err)
		}
	}
	c.replay(s, world, r)
	err = stateError(&r.Replayed)
	switch {
	case c.Why && r.Result.Property == sim.Hang:
		err = errors.Join(err, errors.New("--why: the step that does not end is the cause"))
	case c.Why && r.State.Fails():
		p := t.begin(work{unit: "worlds that begin alike", atMost: true})
		s.Progress = p.track
		r.story.Estimates = s.FindCause(t.ctx, r.Replayed.File)
		p.end()
	case c.Why:
		err = errors.Join(err, errors.New("--why: the run does not fail"))
	}
	err = errors.Join(err, context.Cause(t.ctx))
	if c.At != nil && r.dump == "" {
		err = errors.Join(err, fmt.Errorf("--at: the run has the steps 1 to %d", r.Result.Steps))
	}
	if c.Record != "" {
		err = errors.Join(err, r.record(s, c.Record))
	}
	if c.JSON {
		return errors.Join(err, r.write(t.out))
	}
	r.print(t.out)
	return err
}

// load returns the case of a file, or makes one of a seed.
func (c *runCmd) load(s *sweep.Session, r *runReport) (*replay.File, error) {
	seed, notSeed := sweep.ParseNumber(c.World)
	if notSeed == nil && c.Bisect {
		return nil, errors.New("--bisect: a seed means another world in another build. Record a case")
	}
	if notSeed != nil {
		if c.Scenario != "" {
			return nil, errors.New("--scenario: a case has its own")
		}
		r.File, r.Command = c.World, report.Command("run", c.World)
		if replay.IsLine(c.World) {
			r.File = "the case"
			return replay.ParseLine(c.World)
		}
		world, err := replay.Load(c.World)
		if err != nil {
			err = fmt.Errorf("%s is no seed (a number below 2^64) and no case: %w", c.World, err)
		}
		return world, err
	}
	scenario, err := findScenario(c.Scenario)
	if err != nil {
		return nil, err
	}
	world, res, err := replay.Record(s, seed, sim.Config{Scenario: scenario})
	if err != nil {
		return nil, err
	}
	if again := s.CheckDeterminism(res); again.Property != res.Property {
		return nil, exitWith(statusTool, "%s", report.Describe(&again))
	}
	r.Command = report.SeedCommand(&res)
	return world, nil
}

// replay runs the world as the flags say.
func (c *runCmd) replay(s *sweep.Session, world *replay.File, r *runReport) {
	var dump bytes.Buffer
	var config sim.Config
	if c.At != nil {
		config.Step = func(w *sim.Cluster) {
			if w.Steps() == *c.At {
				w.Dump(&dump)
			}
		}
	}
	recorder := timeline.NewRecorder()
	r.Replayed = s.Replay(world, recorder.Config(config))
	r.story, r.dump = recorder.Timeline(&r.Result), dump.String()
	switch {
	case c.Trace:
		r.shown = r.story.Select(func(*timeline.Event) bool { return true })
	case r.State.Fails() && !c.Why:
		r.shown = r.story.Select(func(e *timeline.Event) bool { return e.Causal })
	}
}
