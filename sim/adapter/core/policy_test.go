package core_test

import (
	"cmp"
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
)

var seeds = flag.Uint64("seeds", 0, "number of seeds, instead of the default")

// requireNoAlarm runs the clients of a with all checks.
func requireNoAlarm(t *testing.T, a *adapter.Adapter) {
	r := sim.NewRunner(a)
	var s sim.Spec
	if *seeds == 0 && !long.On() {
		s.Ops = 40 // A few long runs would take most of the time.
	}
	for seed := range cmp.Or(*seeds, long.N[uint64](30, 100)) {
		res, err := r.Run(seed, sim.Config{Spec: s})
		require.NoError(t, err)
		if res.Fails() {
			t.Errorf("seed %d of %s: %v of %s: %q", seed, res.Scenario, res.Verdict, res.Property, res.Evidence)
		}
	}
}

// minimal is the core without any optional interface, call or detail.
type minimal struct{ adapter.Client }

func (c minimal) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if in.Kind == adapter.Cancel || in.Kind == adapter.Shutdown || in.Deadline != 0 {
		return nil, fmt.Errorf("unsupported input %+v", in)
	}
	effects, err := c.Client.Step(now, in)
	for i := range effects {
		e := &effects[i]
		e.Reason, e.Cause, e.Attempts, e.Lease = "", 0, 0, 0
	}
	return effects, err
}

func TestMinimalClientRaisesNoAlarm(t *testing.T) {
	requireNoAlarm(t, &adapter.Adapter{
		New:   func() adapter.Client { return minimal{core.Default.New()} },
		Tuned: true,
		Traits: func(tuning any) trace.Traits {
			traits := core.Traits(tuning)
			traits.Cancel, traits.Deadlines = false, false
			traits.Shutdown, traits.RepeatedRelease = false, false
			return traits
		},
	})
}

// The core is correct, so it must pass the contract with each bound in turn made looser than the truth.
func TestLooserBoundsRaiseNoAlarm(t *testing.T) {
	for name, loosen := range map[string]func(*trace.Traits){
		"ShortestTimeout": func(t *trace.Traits) { t.ShortestTimeout /= 3 },
		"LongestTimeout":  func(t *trace.Traits) { t.LongestTimeout *= 3 },
		"Slack":           func(t *trace.Traits) { t.Slack = 20 * trace.Millisecond },
		"Capacity":        func(t *trace.Traits) { t.Capacity /= 2 },
		"Lane":            func(t *trace.Traits) { t.Lane /= 2 },
		"SlowLeader":      func(t *trace.Traits) { t.SlowLeader /= 3 },
	} {
		t.Run(name, func(t *testing.T) {
			a := *core.Default
			a.Core = false
			a.Traits = func(tuning any) trace.Traits {
				traits := core.Traits(tuning)
				loosen(&traits)
				return traits
			}
			requireNoAlarm(t, &a)
		})
	}
}
