package worker_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/session"
)

// A starved client cannot start, because the host has no file descriptors left.
type starved struct{ adapter.Client }

func (starved) Start(trace.Time, *adapter.Setup) error { return syscall.EMFILE }

func TestLimitInAWorkerProcessIsAnError(t *testing.T) {
	a := *core.Default
	a.New = func() adapter.Client { return starved{core.Default.New()} }
	r := worker.NewRunner(session.Isolate(&a, "-test.run=^"+t.Name()+"$"))
	defer r.Close()

	_, err := r.Run(1, sim.Config{})
	require.True(t, host.Reached(err), "%v", err)
	require.ErrorContains(t, err, host.Descriptors.Error())
}
