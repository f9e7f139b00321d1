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
	args := []string{"-test.run=" + pattern(t)}
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	return sweep.Debuggable(sweep.Isolate(a, args...))
}

// pattern returns the value of the flag -run that selects t alone.
func pattern(t *testing.T) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
}
