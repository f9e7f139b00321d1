package seeds_test

import (
	"errors"
	"flag"
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
)

var update = flag.Bool("update", false, "search again for each goal that its file no longer reaches")

// Search limits.
const (
	nearbyRuns  = 10_000    // when the file is not being updated
	updateRuns  = 1_000_000 // with -update
	searchSteps = 400
)

// An observer runs simulations and checks them for a goal.
type observer struct {
	run
	runner *sim.Runner
}

func newObserver() *observer {
	o := &observer{}
	o.runner = sim.NewRunner(core.New(o.newCore))
	return o
}

// check returns an error unless the latest run reached the goal want.
func (o *observer) check(want goal) error {
	hits, _ := o.runner.TakeProbes()
	for _, probe := range want.probes {
		if hits[probe] == 0 {
			return fmt.Errorf("the run misses probe %s", probe)
		}
	}
	if want.shows != nil && !want.shows(&o.run) {
		return errors.New("the run no longer reaches what its comment says")
	}
	return nil
}

// show replays and re-records f. The lost error is nil if the run passes and reaches want, even if it diverges from f.
func (o *observer) show(f *replay.File, want goal) (again *replay.File, diverged bool, lost error) {
	o.run = run{}
	replayed, err := f.Replay(o.runner, o.config())
	if err != nil {
		return f, false, err
	}
	again, diverged = replayed.File, replayed.Diverged != nil
	if res := replayed.Result; res.Verdict != sim.Pass {
		return again, diverged, fmt.Errorf("got %s: %q", res.ID(), res.Evidence)
	}
	return again, diverged, o.check(want)
}

// search returns a short passing run that reaches want, or nil if it finds none within its limit. Most candidates reuse
// most of old's scenario draws, since they led to the goal before. Some also reuse part of its other draws.
//
// If a run fails along the way, search stops and returns that run instead.
func (o *observer) search(old *replay.File, want goal, runs uint64) *replay.File {
	var random choice.Generator
	scenarioLen := choice.ScenarioDraws(old.Draws)
	for seed := range runs {
		random.Reset(seed)
		draws := slices.Clone(old.Draws[:scenarioLen])
		for i := range draws {
			if random.Uint64()%32 < seed%4 {
				draws[i].Value = int(random.Uint64() % uint64(draws[i].N))
			}
		}
		if seed%8 == 0 {
			draws = old.Draws[:scenarioLen+int(random.Uint64()%uint64(len(old.Draws)-scenarioLen+1))]
		}
		var branch choice.Branch
		branch.Reset(draws, seed)

		o.run = run{}
		c := o.config()
		c.Spec, c.StepsMax = old.Spec, searchSteps
		if seed%8 != 7 {
			c.Source = &branch
		}
		found, _, _ := replay.Record(o.runner, seed, c)
		if found.Fails() && found.Property != property.StepLimit {
			return found
		}
		if o.check(want) != nil {
			continue
		}

		// The run may have been cut short, but its replay runs to completion.
		found, _, lost := o.show(found, want)
		if found.Fails() {
			return found
		}
		if lost == nil {
			found.Comment = old.Comment
			return found
		}
	}
	return nil
}
