package sweep_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// BenchmarkMillionOperations measures the peak resident memory of a worker process that runs a million operations, and
// then repeats them to check determinism. It should stay below 600 MB.
func BenchmarkMillionOperations(b *testing.B) {
	client := session.Isolate(core.Default, "-test.run=^$", "-test.bench=^BenchmarkMillionOperations$")
	o := sweep.Options{
		Spec:  sim.Spec{Scenario: "swarm", Ops: 1e6, Nodes: 3, Clients: 2, Callers: 8, Keys: 8},
		Seeds: sweep.Range{To: 1}, Workers: 1, Adapter: client,
	}
	for b.Loop() {
		total, err := sweep.Run(b.Context(), o)
		require.NoError(b, err)
		require.Empty(b, total.Findings)
	}

	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
	b.ReportMetric(float64(usage.Maxrss)*1024/1e6, "peak-MB")
}
