package clients

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// Step passes an input to client c, performs the resulting effects, and reschedules the client's timer. The caller must
// first emit the event that describes the input.
func (cs *Clients) Step(c int, in *adapter.Input) {
	cs.input = *in
	cl := &cs.all[c]
	now := cs.Local(c)
	cl.highestReading = max(cl.highestReading, now)
	cs.enter()
	effects, err := cl.process.Step(now, &cs.input)
	cs.leave()
	cs.collect(c, err)

	// Trace any new orphans (grants that no caller wants) just before the step's first I/O effect, so that each orphan
	// appears before the write that releases it.
	orphansDue := cs.env.Tracing()
	for i := range effects {
		if orphansDue && effects[i].Kind != adapter.Return {
			orphansDue = false
			cs.traceOrphans(c)
		}
		cs.perform(c, &effects[i])
	}
	if orphansDue {
		cs.traceOrphans(c)
	}

	cs.poll(c)
	cs.Begin(trace.StepEnded, c).Timer = cl.wake
	cs.env.Emit()
	cs.armTimer(c)
}

// perform executes one effect returned by client c.
func (cs *Clients) perform(c int, e *adapter.Effect) {
	switch e.Kind {
	case adapter.Dial:
		cs.dial(c, e)
	case adapter.Write:
		cs.write(c, e)
	case adapter.Close:
		cs.close(c, e)
	case adapter.Return:
		cs.callers.Completed(c, e)
		if e.Op == trace.CloseOp {
			cs.all[c].closed = true
		}
	case adapter.ReleaseEnded:
		ended := cs.Begin(trace.ReleaseEnded, c)
		ended.Key = cs.env.Frames.KeyOf([]byte(e.Key))
		ended.Token, ended.Outcome, ended.Cause = e.Token, e.Outcome, e.Cause
		cs.env.Emit()
	case adapter.AttemptEnded:
		cs.callers.AttemptEnded(c, e)
	case adapter.AttemptBegan:
		cs.callers.AttemptBegan(c, e)
	case adapter.Read:
		// One of the client's threads read from the socket while another thread was preempted during a send. The
		// simulator has already delivered the bytes, so it only needs to record the read in the trace.
		cs.Begin(trace.ReadWhilePreempted, c).Conn = e.Conn
		cs.env.Emit()
	case adapter.Block:
		cs.Begin(trace.InputBlocked, c).Conn = e.Conn
		cs.env.Emit()
	default:
		Breach("the client returns an unknown effect")
	}
}

// collect gathers the log lines and failures that client c reported during a call to Start or Step. If that call
// returned an error, collect also ends the run.
func (cs *Clients) collect(c int, err error) {
	p := &cs.all[c].process
	if p.logger != nil {
		cs.collectLog(c, p.logger)
	}
	if p.checker != nil {
		cs.collectFindings(p.checker)
	}
	if err != nil {
		Halt(err)
	}
}

// poll asks client c when it wants to be woken.
func (cs *Clients) poll(c int) {
	cl := &cs.all[c]
	cs.enter()
	cl.wake = cl.process.Deadline()
	cs.leave()
}

// armTimer schedules client c's next wakeup, converting the requested time from the client's local clock. The wakeup
// may be late by up to Params.TimerLag.
func (cs *Clients) armTimer(c int) {
	cl := &cs.all[c]
	if cl.wake == clock.Never {
		cs.env.Disarm(env.ClientTimer, c)
		return
	}
	at := max(cl.clock.Global(cl.wake), cs.env.Now())
	cs.env.ArmAt(env.ClientTimer, c, at, at+cs.p.TimerLag)
}

// tick wakes client c when its timer fires.
func (cs *Clients) tick(c int) {
	cs.checkSpin(c)
	if cs.Local(c)-cs.all[c].wake >= clock.Second {
		cs.env.Probes.Hit(probeLateTimer)
	}
	cs.Begin(trace.TimerFired, c)
	cs.env.Emit()
	cs.Step(c, &adapter.Input{Kind: adapter.Tick})
}

// CheckForLeaks asks client c to check for leaks after an idle period. It does so by sending a Tick input with the Idle
// flag set, so the trace shows an ordinary timer event.
func (cs *Clients) CheckForLeaks(c int) {
	cs.Begin(trace.FaultInjected, c)
	cs.env.Inject(fault.IdlePeriod)
	cs.Begin(trace.TimerFired, c)
	cs.env.Emit()
	cs.Step(c, &adapter.Input{Kind: adapter.Tick, Idle: true})
}

// An orphan is a grant that no caller will receive, so the client releases it on its own.
type orphan struct {
	key   string
	token uint64
}

// traceOrphans emits GrantOrphaned for each grant that became an orphan in client c's last step. It does nothing if the
// client does not expose its orphans. Tracing must be enabled.
func (cs *Clients) traceOrphans(c int) {
	inspector, ok := cs.all[c].process.Client.(adapter.Inspector)
	if !ok {
		return
	}

	var current []orphan
	cs.enter()
	inspector.Orphans(func(key string, token uint64) { current = append(current, orphan{key, token}) })
	cs.leave()

	for _, o := range current {
		if !slices.Contains(cs.orphans[c], o) {
			e := cs.Begin(trace.GrantOrphaned, c)
			e.Key = cs.env.Frames.KeyOf([]byte(o.key))
			e.Token = o.token
			cs.env.EmitDetail()
		}
	}
	cs.orphans[c] = current
}
