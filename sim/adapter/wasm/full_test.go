package wasm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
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
	runner := sim.NewRunner(build(t, wasm.Full))
	defer runner.Close()

	var source withTLS
	granted, logged := false, false
	calm := sim.Spec{Scenario: "calm", Ops: 16}
	seedtest.Find(t, 100, "gets a lock and logs a line", func(seed uint64) bool {
		source.Reset(seed)
		result, err := runner.Run(seed, sim.Config{Spec: calm, Source: &source, Event: func(e *trace.Event) {
			granted = granted || e.Outcome == trace.Granted
			logged = logged || e.Kind == trace.ClientLogged
		}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, result.Verdict, result.Evidence)
		require.Positive(t, source.processes)
		return granted && logged
	})
}
