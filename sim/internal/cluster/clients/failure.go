package clients

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// halt is the panic value used to abort a step when a client cannot continue. Blame turns it into a result.
type halt struct{ err error }

// Halt ends the run by panicking. If err is a *trace.Failure, a client has failed. Otherwise it could not be tested.
func Halt(err error) { panic(halt{err}) }

// Breach ends the run because a client broke a rule of the adapter.Client interface.
func Breach(text string) { Halt(adapter.InterfaceViolation(text)) }

// Abandon ends the run with a violation of the given property. site is an optional short label, such as "busy loop",
// that distinguishes this failure from other violations of the same property.
func Abandon(id, site, format string, args ...any) {
	Halt(&trace.Failure{Property: id, Site: site, Notes: []string{fmt.Sprintf(format, args...)}})
}

// Blame takes the value recovered from a panic, and returns why the run has ended: a client's failure, or an error that
// kept the client from being tested. A panic that comes neither from Halt nor from client code is a simulator bug, and
// is raised again. Call Blame from the deferred function that recovered, so that it can read the panic's stack.
func (cs *Clients) Blame(recovered any) (*trace.Failure, error) {
	h, halted := recovered.(halt)
	if !halted && !cs.inClient {
		panic(recovered)
	}
	defer cs.leave()

	if !halted {
		calls := stack.OfPanic()
		notes := append([]string{fmt.Sprint("panic: ", recovered)}, stack.Lines(calls)...)
		return cs.stamped(trace.Failure{Property: adapter.PropertyPanic, Site: calls[0].Function, Notes: notes}), nil
	}
	if f, ok := errors.AsType[*trace.Failure](h.err); ok {
		return cs.stamped(*f), nil
	}
	return nil, h.err
}

// Findings returns the failures that the clients' own checks have reported; see adapter.SelfChecker. The caller must
// not modify the slice.
func (cs *Clients) Findings() []*trace.Failure { return cs.findings }

// findingsMax limits the number of distinct failures that clients may self-report in one run.
const findingsMax = 256

// collectFindings records any new failures found by the client's internal checks.
func (cs *Clients) collectFindings(client adapter.SelfChecker) {
	cs.enter()
	findings := client.Findings()
	cs.leave()

	for _, f := range findings {
		if slices.ContainsFunc(cs.findings, f.Repeats) {
			continue
		}
		if len(cs.findings) == findingsMax {
			Breach("the client reports too many distinct failures")
		}
		cs.findings = append(slices.Clip(cs.findings), cs.stamped(*f))
	}
}

// stamped returns a copy of f stamped with the current time and step. If the clients keep logs, it also records which
// client ran last, so that the report can show that client's log.
func (cs *Clients) stamped(f trace.Failure) *trace.Failure {
	f.At = cs.env.Now()
	f.Step = cs.env.Step()
	f.AfterServerFault = cs.env.Checker().ServerAtFault()
	f.Clients = slices.Clone(cs.logs.ranLast)
	return &f
}

// SetWatch sets a callback that is called with true before client code runs, and with false after it returns or panics.
// Passing nil removes it.
func (cs *Clients) SetWatch(watch func(inClient bool)) { cs.watch = watch }

// enter records that client code is about to run. Anything that goes wrong before the matching call to leave is
// blamed on the client.
func (cs *Clients) enter() { cs.setInClient(true) }

// leave records that client code has returned. The function that called enter must not defer it, because it
// would then run during a client panic, and Blame would mistake the panic for a simulator bug.
func (cs *Clients) leave() { cs.setInClient(false) }

// setInClient records whether client code is running and notifies the SetWatch callback.
func (cs *Clients) setInClient(inClient bool) {
	cs.inClient = inClient
	if cs.watch != nil {
		cs.watch(inClient)
	}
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
func (cs *Clients) checkSpin(c int) {
	s := &cs.all[c].spin
	if now := cs.env.Now(); s.at != now {
		*s = spin{at: now}
	}
	s.count++
	if s.count > spinMax {
		Abandon(property.Quiescence, "busy loop",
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
func (cs *Clients) checkFlood(c int) {
	if n := cs.env.Checker().Unanswered(c); n > unansweredSpare+unansweredPerCaller*cs.p.AllCallers() {
		Abandon(property.Quiescence, "flood", "client %d flooded the server: %d of its requests are unanswered", c, n)
	}
}
