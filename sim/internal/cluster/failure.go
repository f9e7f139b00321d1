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

// ending is what is known about the result of a run, apart from the invariants.
type ending struct {
	quiescent   bool
	serverFault fault.Fault      // see Cluster.ServerFault
	findings    []*trace.Failure // see adapter.SelfChecker; shared between copies, and so never changed in place
	fatal       *trace.Failure   // why a client cannot go on
	err         error            // why a client cannot be tested
}

// halted reports whether a client has ended the run, by failing or by being impossible to test.
func (e *ending) halted() bool { return e.fatal != nil || e.err != nil }

// Quiescent reports whether the run has ended because nothing was left to do.
func (c *Cluster) Quiescent() bool { return c.env.ending.quiescent }

// Halted reports whether the run has ended because a client cannot go on.
func (c *Cluster) Halted() bool { return c.env.ending.halted() }

// Err returns the error of a client that could not be tested, or nil.
func (c *Cluster) Err() error { return c.env.ending.err }

// ServerFault returns the fault with which the server has broken an assumption on purpose, or fault.None.
func (c *Cluster) ServerFault() fault.Fault { return c.env.ending.serverFault }

// ServerAtFault reports whether the server has broken an assumption, on purpose or not.
func (c *Cluster) ServerAtFault() bool { return c.env.log.checker.ServerAtFault() }

// Score returns what the run has shown about each invariant so far.
func (c *Cluster) Score() invariant.Score { return c.env.log.checker.Score() }

// Failures returns all distinct failures so far, earliest first. Within a step, violated invariants come first, then
// what a client found itself, and then what ended the run. The caller must not modify the slice.
func (c *Cluster) Failures() []*trace.Failure {
	all := c.env.log.checker.Failures()
	for _, f := range c.env.ending.findings {
		all = withFailure(all, f)
	}
	return withFailure(all, c.env.ending.fatal)
}

// withFailure returns a copy of all, which is ordered by step, with f inserted after the other failures of its step. It
// returns all itself if f is nil.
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

// findingsMax bounds the distinct failures that the clients of one run may report about themselves.
const findingsMax = 256

// collectFindings records the failures that a client has just found in itself.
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

// stamped returns f with the current time and step. If the clients keep logs, it also names the client that ran last,
// so that a report can show the log of that client.
func (e *env) stamped(f trace.Failure) *trace.Failure {
	f.At = e.queue.Now()
	f.Step = e.log.step
	f.AfterServerFault = e.log.checker.ServerAtFault()
	f.Clients = slices.Clone(e.clientLogs.ranLast)
	return &f
}

// halt is the value of the panic that abandons a step because a client cannot go on. It never leaves this package.
type halt struct{ err error }

// breach ends the run because a client has broken a rule of the interface adapter.Client.
func breach(text string) { panic(halt{adapter.InterfaceViolation(text)}) }

// abandon ends the run with a violation of the property id. The site is a few words that tell this failure from others
// of the same property, such as "busy loop". It may be empty.
func abandon(id, site, format string, args ...any) {
	panic(halt{&trace.Failure{Property: id, Site: site, Notes: []string{fmt.Sprintf(format, args...)}}})
}

// spinMax bounds the timers and dials of one client at one instant.
const spinMax = 2000

// spin counts the timers and dials of a client at the latest instant that had any. It is not part of the state
// encoding: the model checker finds such loops as cycles.
type spin struct {
	at    clock.Time
	count int
}

// checkSpin counts a timer or dial of client c, and ends the run if the client keeps time from passing.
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

// A client may have unansweredPerCaller unanswered requests for each of its callers, which is more than the calls that
// a caller can have open. It may have unansweredSpare more, for requests whose callers have given up.
const (
	unansweredPerCaller = 8
	unansweredSpare     = 4096
)

// checkFlood ends the run if client c writes requests without end. The invariant checker gets slower with every
// unanswered request, so such a run would take hours.
func (cs *clients) checkFlood(c int) {
	if n := cs.log.checker.Unanswered(c); n > unansweredSpare+unansweredPerCaller*cs.p.allCallers() {
		abandon(property.Quiescence, "flood", "client %d floods the server: %d of its requests are unanswered", c, n)
	}
}

// SetWatch sets a function that is called with true before the cluster runs code of a client, and with false when that
// has returned or panicked. Nil turns that off. Reset and CopyFrom keep the setting.
func (c *Cluster) SetWatch(watch func(inClient bool)) { c.env.watch = watch }

// enter notes that code of a client is about to run. Every call of a client stands between enter and leave, and
// whatever goes wrong between the two is the client's fault.
func (e *env) enter() { e.setInClient(true) }

// leave notes that the code of a client has returned. Do not defer it: after a panic, recoverClient must still find
// inClient set, or it would blame the simulator.
func (e *env) leave() { e.setInClient(false) }

// setInClient records whether code of a client is running, and tells the function given to SetWatch.
func (e *env) setInClient(inClient bool) {
	e.inClient = inClient
	if e.watch != nil {
		e.watch(inClient)
	}
}

// recoverClient ends the run if a client has panicked, or if the cluster has raised a halt because of a client. Any
// other panic is a bug of the simulator, and propagates. recoverClient must be deferred.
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
		notes := append([]string{fmt.Sprint(recovered)}, stack.Lines(frames)...)
		f := trace.Failure{Property: adapter.PropertyPanic, Site: frames[0].Function, Notes: notes}
		e.ending.fatal = e.stamped(f)
	}
	e.leave()
}
