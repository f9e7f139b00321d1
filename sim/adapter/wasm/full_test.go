package wasm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/long"
)

// withTLS is a source that gives every process TLS.
type withTLS struct {
	choice.Seeded
	processes int
}

func (s *withTLS) Choose(label choice.Label, n int) int {
	if label.Name != "guest.tls" {
		return s.Seeded.Choose(label, n)
	}
	s.processes++
	return n - 1
}

// Few runs have TLS, and they would also pass if every handshake failed.
func TestFullGetsLocksOverTLS(t *testing.T) {
	long.Only(t)
	a, err := wasm.Build(t.Context(), wasm.Full)
	require.NoError(t, err)
	runner := sim.NewRunner(a)
	defer runner.Close()

	var source withTLS
	source.Reset(1)
	granted, logged := false, false
	calm := sim.Spec{Scenario: "calm"}
	result, err := runner.Run(1, sim.Config{Spec: calm, Source: &source, Event: func(e *trace.Event) {
		granted = granted || e.Outcome == trace.Granted
		logged = logged || e.Kind == trace.ClientLogged
	}})
	require.NoError(t, err)
	require.Equal(t, sim.Pass, result.Verdict, result.Evidence)
	require.Positive(t, source.processes)
	require.True(t, granted)
	require.True(t, logged, "the client's logger is on")
}
