// Package process runs a client written in any language as a deterministic sim.Client. Call [Open] with the command
// that starts the client's driver.
//
// A driver is a small program that reads calls from stdin and forwards them to the client library; see package lines.
// Each simulated client is one driver process, which is restarted after a simulated crash. A preload library puts the
// process's clock, network, random numbers and thread scheduling under the simulator's control. This requires Linux,
// glibc and a C23 compiler.
//
// If a driver fails to start or violates the line protocol, testing stops with an error that suggests a fix. If it
// crashes, loops forever or prints too much after becoming ready, the run reports a client failure. Either report
// quotes the tail of the driver's log, which holds all non-protocol output.
//
// If the host refuses the driver a resource, the run ends with a host.Limit before the driver can see the refusal.
package process

import (
	"context"
	"fmt"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/child"
)

// A driver describes a driver command that has started successfully at least once. It is safe for concurrent use.
type driver struct {
	command string
	library string     // path to the preload library
	ready   string     // the driver's "ready" line
	code    []codeFile // the files covered by the build hash

	used func(path string) // see [child.Config]; nil after the first launch
}

// Open returns the adapter for a driver. It starts the driver once to learn its traits. The command is run by sh in the
// working directory. The first call to Open compiles the preload library and saves it in the user's cache.
//
// The adapter's Build hash covers:
//
//   - the "ready" line
//   - the driver's executable and any script that starts it
//   - the files named by its arguments
//   - the modules and shared libraries it loads before it is ready
//   - the classes and assemblies it may load later
//
// If none of these contains the client library, the driver should announce the library's hash with build=WORD. If the
// driver's code changes after Open, the adapter can no longer be used.
func Open(ctx context.Context, command string) (*adapter.Adapter, error) {
	library, err := child.Library(ctx)
	if err != nil {
		return nil, withRemedy(err)
	}

	var used []string
	d := &driver{command: command, library: library, used: func(path string) { used = append(used, path) }}
	probe := &client{driver: d}
	defer probe.Close()
	if d.ready, err = probe.launch(0, &adapter.Setup{}); err != nil {
		return nil, err
	}
	d.used = nil
	build, code := identify(command, d.ready, probe.child.Pid(), used)
	d.code = code

	return &adapter.Adapter{
		Driver:     command,
		Sandboxed:  true,
		Build:      build,
		Cost:       200,
		StartSteps: 200,
		WallClock:  true,
		New:        func() adapter.Client { return &client{driver: d} },
		Traits:     func(any) trace.Traits { return probe.traits },
	}, nil
}

// checkUnchanged returns an error if the driver's code changed after it was hashed. Every run starts new processes, so
// without this check, results from the new code would be attributed to the old build.
func (d *driver) checkUnchanged() error {
	for i := range d.code {
		if f := &d.code[i]; f.hasChanged() {
			return fmt.Errorf("%s changed while the driver was being tested; rerun to test the new code", f.path)
		}
	}
	return nil
}
