package sim_test

import (
	"errors"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// seedsOf returns the number of seeds to run per scenario: $SEEDS if it is set, otherwise few.
func seedsOf(t *testing.T, few uint64) uint64 {
	if s := os.Getenv("SEEDS"); s != "" {
		n, err := strconv.ParseUint(s, 10, 64)
		require.NoError(t, err)
		return n
	}
	return few
}

// The real core passes every scenario, and continuing on a copy of the cluster does not change the result.
func TestScenariosPass(t *testing.T) {
	for name := range sim.Scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, other := sim.NewRunner(nil), sim.NewRunner(nil)
			s := sim.Spec{Scenario: name, Ops: long.N(40, 0)} // A few long runs would take most of the time.
			for seed := range seedsOf(t, long.N[uint64](6, 80)) {
				res, err := r.Run(seed, sim.Config{Spec: s})
				require.NoError(t, err)
				if res.Verdict != sim.Assumption || !scenario.Declares(res.Scenario, res.Property) {
					require.Equal(t, sim.Pass, res.Verdict, "seed %d: %s %q", seed, res.Property, res.Evidence)
				}
				if seed%long.N[uint64](4, 8) == 0 {
					every := res.Steps*int64(1+seed%7)/8 + 1
					got, err := other.Run(seed, sim.Config{Spec: s, CloneEvery: every})
					require.NoError(t, err)
					require.Equal(t, res, got, "seed %d", seed)
				}
			}
		})
	}
}

// faulty is the real core with a bug that violates a property.
type faulty struct {
	demux.Core
	property string
	copied   bool
}

func (f *faulty) Step(now demux.Time, in *demux.Input) []demux.Effect {
	if f.property == adapter.PropertyPanic {
		in = &demux.Input{} // an invalid input makes the core panic
	}
	effects := f.Core.Step(now, in)
	for i := range effects {
		if f.property == adapter.PropertyInterface && effects[i].Kind == demux.EffectWrite {
			effects[i].Gen++
		}
	}
	return effects
}

func (f *faulty) FindLeak() *demux.Leak {
	if f.property == adapter.PropertySlotLeak {
		return &demux.Leak{Problem: "a slot is lost"}
	}
	return nil
}

func (f *faulty) CopyFrom(from demux.Core) {
	f.Core.CopyFrom(from.(*faulty).Core)
	f.copied = true
}

func (f *faulty) AppendState(now demux.Time, dst []byte) []byte {
	if f.property == adapter.PropertyDeterminism && f.copied {
		dst = append(dst, 1)
	}
	return f.Core.AppendState(now, dst)
}

func TestFaultyClientsAreDetected(t *testing.T) {
	for property, verdict := range map[string]sim.Verdict{
		"": sim.Pass, adapter.PropertySlotLeak: sim.Violation, adapter.PropertyPanic: sim.Violation,
		adapter.PropertyInterface: sim.Violation, adapter.PropertyDeterminism: sim.Violation,
	} {
		r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
			core, err := demux.New(o)
			return &faulty{Core: core, property: property}, err
		}))
		// No selection turns these checks off.
		s := sim.Spec{Scenario: "calm", Ops: 32, Checks: spec.CheckLinearizability}
		res, err := r.Run(1, sim.Config{Spec: s, CloneEvery: 40})
		require.NoError(t, err)
		require.Equal(t, property, res.Property, "%q", res.Evidence)
		require.Equal(t, verdict, res.Verdict)
	}
}

// A client that refuses valid options is a violation, not an internal error.
func TestRefusedOptions(t *testing.T) {
	r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		if o.MaxClosing > 0 {
			return nil, errors.New("too many")
		}
		return demux.New(o)
	}))
	for range 2 {
		res, err := r.Run(1, sim.Config{Source: &choice.Replay{}}) // The minimal draws set MaxClosing.
		require.NoError(t, err)
		require.Equal(t, adapter.PropertyInterface, res.Property, "%q", res.Evidence)
	}
}

// Every property has a unique ID and a statement.
func TestProperties(t *testing.T) {
	ids := map[string]bool{}
	for _, p := range property.All() {
		require.False(t, ids[p.ID], p.ID)
		ids[p.ID] = true
		require.NotEmpty(t, p.Statement, p.ID)
		found, ok := property.Find(p.ID)
		require.True(t, ok)
		require.Equal(t, p, found)
	}
	_, ok := property.Find("nonsense")
	require.False(t, ok)
}
