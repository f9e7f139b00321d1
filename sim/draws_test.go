package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/long"
)

// padded is a source that makes an unused draw before and after each of a scenario's draws.
type padded struct {
	choice.Seeded
	unused int // number of unused draws so far
}

func (p *padded) Choose(label choice.Label, n int) int {
	if label.Stream != choice.Scenario {
		return p.Seeded.Choose(label, n)
	}
	p.drawUnused()
	value := p.Seeded.Choose(label, n)
	p.drawUnused()
	return value
}

func (p *padded) drawUnused() {
	p.unused++
	p.Seeded.Choose(choice.Label{Stream: choice.Scenario, Name: fmt.Sprint("scenario.unused-", p.unused)}, 2)
}

// A new draw anywhere in a scenario changes no seed's run, as long as nothing reads it.
func TestUnusedDrawsChangeNoRun(t *testing.T) {
	t.Run("core", func(t *testing.T) {
		t.Parallel()
		requireSameRunsWithPadding(t, core.Default, long.N[uint64](100, 10_000)) // in long mode, the default sweep
	})
	t.Run("full", func(t *testing.T) {
		long.Only(t)
		t.Parallel()
		full, err := wasm.Build(t.Context(), wasm.Full)
		require.NoError(t, err)
		requireSameRunsWithPadding(t, full, 50)
	})
}

func requireSameRunsWithPadding(t *testing.T, client *adapter.Adapter, seeds uint64) {
	r := sim.NewRunner(client)
	defer r.Close()
	for seed := range seeds {
		want, err := r.Run(seed, sim.Config{})
		require.NoError(t, err)

		var source padded
		source.Reset(seed)
		got, err := r.Run(seed, sim.Config{Source: &source})
		require.NoError(t, err)
		require.Positive(t, source.unused)
		require.Equal(t, want.Hash, got.Hash, "seed %d", seed)
	}
}
