// Package process runs a client in any language as a deterministic sim.Client.
//
// A driver is a small program that reads calls on stdin and passes them to the client library; see package lines. Each
// simulated client is one such process, and a new one after a simulated crash. A preloaded library gives it the clock,
// the network, the random numbers and the thread schedule of the simulation. That needs Linux, glibc and a C compiler.
// [Live] runs the same driver in real time instead, on any system.
//
// A driver that does not start or breaks the line protocol cannot be tested, and the error says what to change. Once it
// is ready, a crash, an endless loop or a flood of output is a failure of the client. Both quote the end of its log,
// which is all that it prints apart from the line protocol.
package process

import (
	"context"
	"fmt"
	"runtime"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/child"
)

// A driver is a command that has become ready once. It is safe for concurrent use.
type driver struct {
	command string
	library string     // path of the preloaded library
	ready   string     // the first line that it prints
	code    []codeFile // the files from which its build was computed

	used func(path string) // see [child.Config]; nil once it has been ready
}

// Open returns the adapter for a driver, which it starts once to learn its traits. command is a line for sh, which
// runs in the working directory. The first call compiles the preloaded library into the user's cache.
//
// The Build of the adapter covers the "ready" line, the driver's executable and the script that starts it, the files
// that its arguments name, the modules and shared libraries that it has loaded by then, and the classes and assemblies
// that it may load later. A driver whose client library is in none of these should announce a hash of it with
// build=WORD. Once its code has changed, the driver cannot be tested with this adapter any more.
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

// checkUnchanged returns an error if the code of the driver is no longer that of its build. Every run starts new
// processes, so its result would be booked under a build that has not produced it.
func (d *driver) checkUnchanged() error {
	for i := range d.code {
		if f := &d.code[i]; f.hasChanged() {
			return fmt.Errorf("%s has changed while the driver was tested; start again to test the new code", f.path)
		}
	}
	return nil
}

// shellArgv returns the program and the arguments that run the command of a driver.
func shellArgv(command string) []string {
	if runtime.GOOS == "windows" {
		return []string{"cmd", "/c", command}
	}
	return []string{"/bin/sh", "-c", command}
}
