package simtest

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"ticketing/sim/adapter"
	"ticketing/sim/tool/session"
)

// isolate returns an adapter that runs the client in worker processes. Each worker re-executes the test binary and runs
// only the current test. When called inside a worker, isolate never returns. Under a debugger, no workers are started
// and the client runs in the current process.
func isolate(t *testing.T, a *adapter.Adapter) *adapter.Adapter {
	return session.Debuggable(session.Isolate(a, append(testFlags(), "-test.run="+pattern(t.Name()))...))
}

// testFlags returns the command-line flags that could affect the options a test passes to Run.
func testFlags() (args []string) {
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	return args
}

// pattern returns the value of the -run flag that selects only the named test.
func pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
