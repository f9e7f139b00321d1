package cluster

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// ending records how a run ended. Invariant violations are tracked separately by the checker.
type ending struct {
	quiescent   bool
	serverFault fault.Fault      // see Cluster.ServerFault
	findings    []*trace.Failure // see adapter.SelfChecker; shared between clones, so never modified in place
	fatal       *trace.Failure   // why a client cannot continue
	err         error            // why a client cannot be tested
}

// halted reports whether the run stopped because a client failed fatally or could not be tested.
func (e *ending) halted() bool { return e.fatal != nil || e.err != nil }

// Quiescent reports whether the run ended because there was nothing left to do.
func (c *Cluster) Quiescent() bool { return c.env.ending.quiescent }

// Halted reports whether the run ended because a client could not continue.
func (c *Cluster) Halted() bool { return c.env.ending.halted() }

// Err returns the error that prevented a client from being tested, or nil.
func (c *Cluster) Err() error { return c.env.ending.err }

// ServerFault returns the fault that made the server deliberately violate a protocol assumption, or fault.None.
func (c *Cluster) ServerFault() fault.Fault { return c.env.ending.serverFault }

// ServerAtFault reports whether the server violated a protocol assumption, deliberately or not.
func (c *Cluster) ServerAtFault() bool { return c.env.log.checker.ServerAtFault() }

// Score returns the run's results so far for each invariant.
func (c *Cluster) Score() invariant.Score { return c.env.log.checker.Score() }

// Failures returns all distinct failures so far, earliest first. Within a step, invariant violations come first, then
// failures reported by the client itself, then the failure that ended the run. The caller must not modify the slice.
func (c *Cluster) Failures() []*trace.Failure {
	all := c.env.log.checker.Failures()
	for _, f := range c.env.ending.findings {
		all = withFailure(all, f)
	}
	return withFailure(all, c.env.ending.fatal)
}

// withFailure inserts f into a copy of the given slice, which must be sorted by step. The new failure goes after any
// others from the same step. If f is nil, the slice is returned unchanged.
func withFailure(all []*trace.Failure, f *trace.Failure) []*trace.Failure {
	if f == nil {
		return all
	}
	at := len(all)
	for at > 0 && all[at-1].Step > f.Step {
		at--
	}
	return slices.Insert(slices.Clip(all), at, f)
}

// findingsMax limits the number of distinct failures that clients may self-report in one run.
const findingsMax = 256

// collectFindings records any new failures found by the client's internal checks.
func (e *env) collectFindings(client adapter.SelfChecker) {
	e.enter()
	findings := client.Findings()
	e.leave()

	for _, f := range findings {
		if slices.ContainsFunc(e.ending.findings, f.Repeats) {
			continue
		}
		if len(e.ending.findings) == findingsMax {
			breach("the client reports too many distinct failures")
		}
		e.ending.findings = append(slices.Clip(e.ending.findings), e.stamped(*f))
	}
}

// stamped returns a copy of f stamped with the current time and step. If the clients keep logs, it also records which
// client ran last, so that the report can show that client's log.
func (e *env) stamped(f trace.Failure) *trace.Failure {
	f.At = e.queue.Now()
	f.Step = e.log.step
	f.AfterServerFault = e.log.checker.ServerAtFault()
	f.Clients = slices.Clone(e.clientLogs.ranLast)
	return &f
}

// halt is the panic value used to abort a step when a client cannot continue. It never escapes this package.
type halt struct{ err error }

// breach ends the run because a client broke a rule of the adapter.Client interface.
func breach(text string) { panic(halt{adapter.InterfaceViolation(text)}) }

// abandon ends the run with a violation of the given property. site is an optional short label, such as "busy loop",
// that distinguishes this failure from other violations of the same property.
func abandon(id, site, format string, args ...any) {
	panic(halt{&trace.Failure{Property: id, Site: site, Notes: []string{fmt.Sprintf(format, args...)}}})
}

// spinMax limits how many times a client may wake up or dial without virtual time advancing.
const spinMax = 2000

// spin detects busy loops by counting how many times a client wakes up or dials without time advancing. The model
// checker ignores this count, because it detects busy loops by noticing that a state repeats.
type spin struct {
	at    clock.Time
	count int
}

// checkSpin counts a wakeup or dial by client c and ends the run if the client is stuck in a busy loop.
func (cs *clients) checkSpin(c int) {
	s := &cs.all[c].spin
	if now := cs.queue.Now(); s.at != now {
		*s = spin{at: now}
	}
	s.count++
	if s.count > spinMax {
		abandon(property.Quiescence, "busy loop",
			"client %d is in a busy loop: it woke up or dialed %d times at one instant", c, spinMax)
	}
}

// These constants determine how many unanswered requests a client may have; see checkFlood. The per-caller allowance is
// more than enough for one caller's pending calls. The spare allowance covers requests whose callers have given up.
const (
	unansweredPerCaller = 8
	unansweredSpare     = 4096
)

// checkFlood ends the run if client c has too many unanswered requests. The invariant checker slows down as these
// requests accumulate, so without a limit, a client that never stops writing would take hours to simulate.
func (cs *clients) checkFlood(c int) {
	if n := cs.log.checker.Unanswered(c); n > unansweredSpare+unansweredPerCaller*cs.p.allCallers() {
		abandon(property.Quiescence, "flood", "client %d flooded the server: %d of its requests are unanswered", c, n)
	}
}

// SetWatch sets a callback that is called with true before client code runs, and with false after it returns or panics.
// Passing nil removes it. Reset and CopyFrom preserve the callback.
func (c *Cluster) SetWatch(watch func(inClient bool)) { c.env.watch = watch }

// enter records that client code is about to run. Anything that goes wrong before the matching call to [env.leave] is
// blamed on the client.
func (e *env) enter() { e.setInClient(true) }

// leave records that client code has returned. It must not be deferred, because it would then run during a client
// panic, and recoverClient would mistake the panic for a simulator bug.
func (e *env) leave() { e.setInClient(false) }

// setInClient records whether client code is running and notifies the SetWatch callback.
func (e *env) setInClient(inClient bool) {
	e.inClient = inClient
	if e.watch != nil {
		e.watch(inClient)
	}
}

// recoverClient ends the run cleanly if client code panicked or the simulator aborted the step by panicking with a halt
// value. Any other panic is a simulator bug and is re-raised. recoverClient must be deferred.
func (c *Cluster) recoverClient() {
	e := &c.env
	switch recovered := recover().(type) {
	case nil:
		return
	case halt:
		if f, ok := errors.AsType[*trace.Failure](recovered.err); ok {
			e.ending.fatal = e.stamped(*f)
		} else {
			e.ending.err = recovered.err
		}
	default:
		if !e.inClient {
			panic(recovered)
		}
		frames := stack.OfPanic()
		notes := append([]string{fmt.Sprint("panic: ", recovered)}, stack.Lines(frames)...)
		f := trace.Failure{Property: adapter.PropertyPanic, Site: frames[0].Function, Notes: notes}
		e.ending.fatal = e.stamped(f)
	}
	c.workload.noteInvalidCall(e.ending.fatal)
	e.leave()
}
