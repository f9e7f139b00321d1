package worker

import (
	"fmt"
	"regexp"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/property"
	"ticketing/sim/internal/stack"
)

// A crash is the end of a worker process that its job has caused. A hang is one kind of crash, because the watchdog
// ends the process.
type crash struct {
	hang   bool          // the process exceeded a limit of time or memory
	reason string        // one line
	frames []stack.Frame // the top of the stack that the process printed; empty after a plain os.Exit

	simulatorTimeout bool // the limit of the hang was simulatorCPU
}

// fatalError matches the line in which the Go runtime says why it ends a process. Its first group is the text of a
// fatal error, and its second the word "panic". Only one of them matches.
var fatalError = regexp.MustCompile(`(?m)^(?:fatal error: (?:runtime: )?(.{1,100})|(panic): )`)

// newCrash works out why a worker process has ended, from its exit status and the end of its stderr.
func newCrash(status int, stderr string) *crash {
	c := &crash{frames: stack.Top(stderr), reason: fmt.Sprint("exit status ", status)}

	// A client could call os.Exit with the watchdog's status, but only the watchdog prints a stack first.
	if (status == exitLimitExceeded || status == exitSimulatorTimeout) && c.frames != nil {
		// Which limit an endless loop reaches first depends on the machine, so the reason does not name it.
		c.hang = true
		c.simulatorTimeout = status == exitSimulatorTimeout
		c.reason = "the step does not return within its limits of CPU time and memory"
	} else if m := fatalError.FindStringSubmatch(stderr); m != nil {
		c.reason = m[1] + m[2]
	}
	return c
}

// A blame has the verdict and the properties under which a crash is reported. They depend on whose fault it is.
type blame struct {
	verdict       sim.Verdict
	crashProperty string
	hangProperty  string
}

var (
	blameClient    = blame{sim.Violation, property.Crash, adapter.PropertyHang}
	blameSimulator = blame{sim.InternalError, property.SimulatorCrash, property.SimulatorHang}
)

// blame decides whose fault c is, given whether the worker process was running code of the client at the time.
func (c *crash) blame(inClient bool) blame {
	switch {
	case inClient:
		return blameClient
	case c.frames == nil:
		// There is no stack, so something has called os.Exit. The simulator never does, but a goroutine that the client
		// has started can do so while the simulator is running.
		return blameClient
	}
	return blameSimulator
}

// setFailure makes c the failure of res, under the verdict and the property that b gives it.
func (c *crash) setFailure(res *sim.Result, b blame) {
	if c.hang {
		SetFailure(res, b.verdict, b.hangProperty, c.reason)
	} else {
		SetFailure(res, b.verdict, b.crashProperty, "the step ends the process: "+c.reason)
		res.Symptom = trace.Slug(c.reason) // A stack overflow and a call of os.Exit are different findings.
	}
	res.Evidence = append(res.Evidence, stack.Lines(c.frames)...)
}
