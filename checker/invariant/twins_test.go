package invariant_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
)

// Twins suspend most checks, so they must not occur in a run whose server is honest.
func TestOnlyFaultyNodesCauseTwins(t *testing.T) {
	runner, c := sim.NewRunner(nil), invariant.New()
	runsWithTwins := 0
	for seed := range long.N[uint64](1000, 5000) {
		var faulty, twins bool
		_, err := runner.Run(seed, sim.Config{
			StepsMax: 2000,
			Start: func(h *trace.Header) {
				c.Reset(invariant.Config{Nodes: h.Nodes, Clients: h.Clients, Keys: len(h.Keys), Traits: h.Traits})
			},
			Event: func(e *trace.Event) {
				if c.Wants(e.Kind) {
					c.Observe(e)
				}
				faulty = faulty || e.Fault.Row().Group == fault.Byzantine || e.Fault.Row().Breaks != ""
				twins = twins || e.Kind == trace.StepEnded && c.HadTwins(e.Client)
				if twins && !faulty {
					t.Fatalf("seed %d has twins in step %d, before any node misbehaves", seed, e.Step)
				}
			},
		})
		require.NoError(t, err)
		if twins {
			runsWithTwins++
		}
	}
	require.Positive(t, runsWithTwins)
}
