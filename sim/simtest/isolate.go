package simtest

import (
	"testing"

	"ticketing/sim/adapter"
	"ticketing/sim/tool/gotest"
	"ticketing/sim/tool/session"
)

// isolate returns an adapter that runs the client in worker processes. Each worker re-executes the test binary and runs
// only the current test. When called inside a worker, isolate never returns. Under a debugger, no workers are started
// and the client runs in the current process.
func isolate(t *testing.T, a *adapter.Adapter) *adapter.Adapter {
	return session.Debuggable(session.Isolate(a, append(gotest.Flags(), "-test.run="+gotest.Pattern(t.Name()))...))
}
