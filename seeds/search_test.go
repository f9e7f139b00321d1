package seeds_test

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/replay"
)

var update = flag.Bool("update", false, "search again for each situation that its file no longer shows")

// Limits of a search.
const (
	searchRuns  = 1_000_000
	searchSteps = 400
)

// An observer runs simulations and checks them for a situation.
type observer struct {
	run
	runner *sim.Runner
}

func newObserver() *observer {
	o := &observer{}
	o.runner = sim.NewRunner(core.New(o.newCore))
	return o
}

// check returns an error unless the latest run has shown want.
func (o *observer) check(want situation) error {
	hits := o.runner.TakeProbes()
	for _, probe := range want.probes {
		if hits[probe] == 0 {
			return fmt.Errorf("the run misses probe %s", probe)
		}
	}
	if want.shows != nil && !want.shows(&o.run) {
		return errors.New("the run no longer shows what its comment says")
	}
	return nil
}

// show replays f and records it again. It returns an error unless the run passes and shows want, whether or not it
// follows f.
func show(f *replay.File, want situation) (*replay.File, error) {
	o := newObserver()
	recorded, res, _ := f.Replay(o.runner, o.config())
	if res.Verdict != sim.Pass {
		return recorded, fmt.Errorf("got %s: %q", res.ID(), res.Evidence)
	}
	return recorded, o.check(want)
}

// search returns a short run that shows want. Most runs keep most of the scenario draws of old, which have made it
// likely before.
func search(t *testing.T, old *replay.File, want situation) *replay.File {
	var random choice.Generator
	for seed := range uint64(searchRuns) {
		random.Reset(seed)
		draws := slices.Clone(old.Draws[:choice.ScenarioDraws(old.Draws)])
		for i := range draws {
			if random.Uint64()%32 < seed%4 {
				draws[i].Value = int(random.Uint64() % uint64(draws[i].N))
			}
		}
		var branch choice.Branch
		branch.Reset(draws, seed)

		o := newObserver()
		c := o.config()
		c.Spec, c.StepsMax = old.Spec, searchSteps
		if seed%8 != 7 {
			c.Source = &branch
		}
		found, _, _ := replay.Record(o.runner, seed, c)
		if o.check(want) != nil {
			continue
		}

		// The run may have been cut short. Its replay goes on to the end.
		if found, err := show(found, want); err == nil {
			found.Comment = old.Comment
			return found
		}
	}
	t.Fatalf("none of %d runs shows the situation", searchRuns)
	return nil
}
