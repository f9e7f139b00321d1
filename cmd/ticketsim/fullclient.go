package main

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/fullclient"
	"ticketing/sim/replay"
	"ticketing/sim/report"
)

// loadFullClient compiles the whole client to WebAssembly, for the full-client scenario.
func (t *tool) loadFullClient() error {
	p := t.begin(work{unit: "compiling the client: the first time takes half a minute"})
	defer p.end()
	if _, err := fullclient.Load(); err != nil {
		return fmt.Errorf("--scenario %s: %w", sim.FullClient, err)
	}
	return nil
}

// runFullClient runs one seed of the full-client scenario. If the seed comes from a replay file, old is that file.
func (c *runCmd) runFullClient(t *tool, seed uint64, old *replay.File) error {
	supported := runCmd{
		Target: c.Target, Scenario: c.Scenario, Trace: c.Trace, JSON: c.JSON, Record: c.Record, History: c.History,
	}
	if *c != supported {
		return fmt.Errorf("%s: only --trace, --json, --record and --history are supported", sim.FullClient)
	}
	if err := t.loadFullClient(); err != nil {
		return err
	}
	if old != nil && old.Build != fullclient.Build() {
		return exitWith(statusUnknown, "the replay file is from a different build, so its seed no longer applies")
	}

	res, details := fullclient.NewRunner().Run(seed)
	if c.Record != "" {
		recorded := replay.File{
			Scenario: res.Scenario,
			Seed:     seed,
			Build:    fullclient.Build(),
			Verdict:  res.Verdict,
			Property: res.Property,
			Symptom:  res.Symptom,
			Step:     res.Step,
			Comment:  report.Describe(&res),
		}
		if err := recorded.Save(c.Record); err != nil {
			return fmt.Errorf("--record: %w", err)
		}
	}
	if err := c.writeHistory(&details.History); err != nil {
		return err
	}

	params := sim.ListParameters(details.Params)
	if c.JSON {
		t.encode(struct {
			*sim.Result
			Parameters []sim.Parameter `json:"parameters"`
		}{Result: &res, Parameters: params})
	} else {
		if c.Trace || res.Verdict != sim.Pass {
			fullclient.WriteStory(t.out, details, c.Trace)
		}
		fmt.Fprintf(t.out, "%v: %d steps, %d operations, hash %v\n", res.Verdict, res.Steps, res.Ops, res.Hash)
		printTested(t.out, &res, params)
	}

	if res.Verdict != sim.Pass {
		return exitWith(statusViolation, "%s", report.Describe(&res))
	}
	return nil
}
