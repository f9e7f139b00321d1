package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// Each violation of a run becomes its failure once those before it are known, even if it breaks the same rule.
func TestKnownHidesNothingElse(t *testing.T) {
	r := NewRunner(core.New(newDeaf))
	sameRule := 0
	seedtest.Find(t, 1000, "breaks one rule in two ways", func(seed uint64) bool {
		all, err := r.Run(seed, Config{Scenario: "calm", Ops: 40})
		require.NoError(t, err)
		broken := map[string]bool{}
		for i, id := range all.Violations {
			known := spec.KnownOf(all.Violations[:i]...)
			res, err := r.Run(seed, Config{Scenario: "calm", Ops: 40, Known: known, FailFast: true})
			require.NoError(t, err)
			require.Equal(t, Violation, res.Verdict)
			require.Equal(t, id, res.ID(), "seed %d", seed)
			if broken[res.Property] {
				sameRule++
			}
			broken[res.Property] = true
		}

		known := spec.KnownOf(all.Violations...)
		res, err := r.Run(seed, Config{Scenario: "calm", Ops: 40, Known: known})
		require.NoError(t, err)
		require.Equal(t, Pass, res.Verdict)
		require.Equal(t, all.Hash, res.Hash)
		return seed >= long.N[uint64](10, 30) && sameRule > 0
	})
}

func TestKnownLiveness(t *testing.T) {
	r := NewRunner(core.New(func(demux.Options) (demux.Core, error) { return &restless{}, nil }))
	c := Config{Scenario: "calm", Checks: spec.CheckLinearizability, Known: property.Quiescence}
	res, err := r.Run(1, c)
	require.NoError(t, err)
	require.Equal(t, Pass, res.Verdict)
	require.Equal(t, []string{property.Quiescence}, res.Violations)
}

func TestKnownEntryDoesNotMatchLongerIDs(t *testing.T) {
	c := Config{Scenario: "calm", Known: property.Quiescence}
	res, err := fragileRunner("quiescence", new(true)).Run(1, c)
	require.NoError(t, err)
	require.Equal(t, "quiescence:busy-loop", res.ID())
}

func TestKnownFindingHidesNoOther(t *testing.T) {
	c := Config{Scenario: "calm", Known: "leak:sockets"}
	res, err := fragileRunner("leak", new(true)).Run(1, c)
	require.NoError(t, err)
	require.Equal(t, "leak:goroutines", res.ID())
}

func TestKnownHistoryViolationHidesNoOther(t *testing.T) {
	r := NewRunner(core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			switch e := &effects[i]; {
			case e.Outcome == demux.Indeterminate && e.Attempts == 0: // Only releases have tries.
				e.Outcome = demux.TimedOut
			case e.Outcome == demux.NotFound:
				e.Outcome = demux.Released
			}
		}
		return effects
	})))

	c := Config{Scenario: "half-open", Ops: 64, Checks: spec.CheckLinearizability, Known: checker.TimedOutWhileFree}
	seedtest.Find(t, 10_000, "has another violation after the known one", func(seed uint64) bool {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		all := checker.Check(r.history.History()).Violations
		if len(all) < 2 || all[0].Property != checker.TimedOutWhileFree || all[1].Property == all[0].Property {
			return false
		}
		require.Equal(t, all[1].Property, res.Property)
		require.Equal(t, all[1].Evidence, res.Evidence)
		return true
	})
}

func TestKnownViolationKeepsTheSelfTestAndCopying(t *testing.T) {
	r := NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	c := Config{Scenario: "calm", Ops: 64, Known: "register-first,values"}
	var steps int64
	seed := seedtest.Find(t, 1000, "has the known violation", func(seed uint64) bool {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		steps = res.Steps
		return len(res.Violations) > 0
	})
	require.True(t, r.mustCatchServer())

	c.CloneEvery = steps - 1
	_, err := r.Run(seed, c)
	require.NoError(t, err)
	require.NotNil(t, r.spare, "the cluster was not copied")
}
