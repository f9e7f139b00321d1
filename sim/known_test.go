package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/spec"
)

// Each violation of a run becomes its failure once those before it are known, even if it breaks the same rule.
func TestKnownHidesNothingElse(t *testing.T) {
	r := NewRunner(core.New(newDeaf))
	sameRule := 0
	for seed := range uint64(30) {
		all, err := r.Run(seed, Config{Spec: Spec{Scenario: "calm", Ops: 40}})
		require.NoError(t, err)
		broken := map[string]bool{}
		for i, id := range all.Violations {
			known := spec.KnownOf(all.Violations[:i]...)
			res, err := r.Run(seed, Config{Spec: Spec{Scenario: "calm", Ops: 40, Known: known}, FailFast: true})
			require.NoError(t, err)
			require.Equal(t, Violation, res.Verdict)
			require.True(t, spec.KnownOf(res.Property).Accepts(id), "seed %d: %s, want %s", seed, res.Property, id)
			if broken[res.Property] {
				sameRule++
			}
			broken[res.Property] = true
		}

		known := spec.KnownOf(all.Violations...)
		res, err := r.Run(seed, Config{Spec: Spec{Scenario: "calm", Ops: 40, Known: known}})
		require.NoError(t, err)
		require.Equal(t, Pass, res.Verdict)
		require.Equal(t, all.Hash, res.Hash)
	}
	require.Positive(t, sameRule)
}

func TestKnownLiveness(t *testing.T) {
	r := NewRunner(core.New(func(demux.Options) (demux.Core, error) { return &restless{}, nil }))
	s := Spec{Scenario: "calm", Checks: spec.CheckLinearizability, Known: property.Quiescence}
	res, err := r.Run(1, Config{Spec: s})
	require.NoError(t, err)
	require.Equal(t, Pass, res.Verdict)
	require.Equal(t, []string{property.Quiescence}, res.Violations)
}
