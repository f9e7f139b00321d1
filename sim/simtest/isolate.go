package simtest

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"ticketing/sim/adapter/core"
	"ticketing/sim/sweep"
)

// calls holds the number of calls of Run in each running test.
var calls sync.Map

// isolate gives the client of o worker processes that run test t up to the current call of Run. In a worker process it
// does not return from that call, and returns false from the calls before it, which are to be skipped.
func isolate(t *testing.T, o *Options) bool {
	earlier, _ := calls.LoadOrStore(t, 0)
	calls.Store(t, earlier.(int)+1)
	t.Cleanup(func() { calls.Delete(t) })

	call := fmt.Sprint(t.Name(), " ", earlier)
	if sweep.IsWorker() && flag.Arg(0) != call {
		return false
	}
	a := cmp.Or(o.Adapter, core.Default)
	if o.Package != "" || o.Driver != "" || a.Build != 0 { // The client is not compiled into this program.
		return true
	}

	args := []string{"-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"}
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	o.Adapter = sweep.Isolate(a, append(args, call)...)
	return true
}
