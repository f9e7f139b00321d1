package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/adapter/core"
)

func TestParseKnown(t *testing.T) {
	k, err := ParseKnown("# comment\nmoved:reply-read # why\r\ncancel,cancel\n")
	require.NoError(t, err)
	require.Equal(t, Known("cancel,moved:reply-read"), k)
	require.True(t, k.Accepts("cancel:a:b"))
	require.False(t, k.Accepts("moved"))
	require.False(t, k.Accepts("moved:reply-read.moved:b"))

	for _, text := range []string{"cance", "cancel:", "cancel:\x1b", ClientDeterminism} {
		_, err := ParseKnown(text)
		require.Error(t, err, text)
	}
}

// Each violation of a run becomes its failure once those before it are known, even if it breaks the same rule.
func TestKnownHidesNothingElse(t *testing.T) {
	r := NewRunner(core.New(newDeaf))
	sameRule := 0
	for seed := range uint64(30) {
		all, err := r.Run(seed, Config{Scenario: "calm"})
		require.NoError(t, err)
		broken := map[string]bool{}
		for i, id := range all.Violations {
			res, err := r.Run(seed, Config{Scenario: "calm", Known: KnownOf(all.Violations[:i]...), FailFast: true})
			require.NoError(t, err)
			require.Equal(t, Violation, res.Verdict)
			require.True(t, KnownOf(res.Property).Accepts(id), "seed %d: %s, want %s", seed, res.Property, id)
			if broken[res.Property] {
				sameRule++
			}
			broken[res.Property] = true
		}

		res, err := r.Run(seed, Config{Scenario: "calm", Known: KnownOf(all.Violations...)})
		require.NoError(t, err)
		require.Equal(t, Pass, res.Verdict)
		require.Equal(t, all.Hash, res.Hash)
	}
	require.Positive(t, sameRule)
}

func TestKnownLiveness(t *testing.T) {
	r := NewRunner(core.New(func(demux.Options) (demux.Core, error) { return &restless{}, nil }))
	res, err := r.Run(1, Config{Scenario: "calm", Checks: CheckLinearizability, Known: Quiescence})
	require.NoError(t, err)
	require.Equal(t, Pass, res.Verdict)
	require.Equal(t, []string{Quiescence}, res.Violations)
}
