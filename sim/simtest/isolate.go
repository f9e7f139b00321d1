package simtest

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"ticketing/sim/adapter"
	"ticketing/sim/tool/sweep"
)

// isolate gives a client worker processes that run the tests up to t, and no other subtest of its parent. In such a
// process it does not return. Under a debugger, the client stays in this process.
func isolate(t *testing.T, a *adapter.Adapter) *adapter.Adapter {
	return sweep.Debuggable(sweep.Isolate(a, append(testFlags(), "-test.run="+pattern(t.Name()))...))
}

// testFlags returns the flags of this process that can affect which options a test passes to Run.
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
