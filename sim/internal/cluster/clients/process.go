package clients

import (
	"errors"
	"io"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// A process is an instance of the client under test, along with any optional interfaces it implements.
type process struct {
	adapter.Client
	attributor adapter.Attributor  `state:"own"`
	checker    adapter.SelfChecker `state:"own"`
	logger     adapter.Logger      `state:"own"`
	read       []byte              `state:"scratch"` // buffer lent to the client as Input.Data
}

// newProcess creates an instance of the client under test and detects which optional interfaces it implements.
func (cs *Clients) newProcess() process {
	cs.enter()
	p := process{Client: cs.adapter.New()}
	cs.env.Probes.Attach(p.Client)
	cs.leave()

	p.attributor, _ = p.Client.(adapter.Attributor)
	p.checker, _ = p.Client.(adapter.SelfChecker)
	p.logger, _ = p.Client.(adapter.Logger)
	return p
}

// Start configures and starts client c's process, either at the beginning of a run or after a crash.
func (cs *Clients) Start(c int) {
	cl := &cs.all[c]
	setup := &adapter.Setup{
		Index:     c,
		Addrs:     cs.p.Addrs(),
		Secret:    cs.env.SecretOf(c),
		Keys:      cs.p.Keys,
		Seed:      (cs.p.Entropy*trace.MaxClients+uint64(c))*trace.MaxIncarnations + uint64(cs.all[c].incarnation),
		OwnerBase: cs.OwnerBase(c),
		Tuning:    cs.p.Tuning,
		OpShift:   cs.p.OpShift,
		Scope:     cs.p.IsScope(),
		NoCancel:  !cs.callers.MayCancel(),
		Source:    currentSource{cs.env.Env},
		Probes:    cs.env.Probes,

		// The client uses these callbacks to consult the simulator in the middle of a step.
		Reserve:     func(id trace.ConnID, size int) (int, trace.Time) { return cs.reserve(c, id, size) },
		MaybeInject: func(f fault.Fault, id trace.ConnID) (bool, trace.Time) { return cs.transportFault(c, f, id) },
		Preempter:   preempter{cs, c},
	}
	cs.enter()
	err := cl.process.Start(cs.Local(c), setup)
	cs.leave()
	cs.collect(c, err)

	cl.highestReading = 0 // The new incarnation has not taken a step yet.
	cl.hasOwners = false
	cs.poll(c)
	cs.armTimer(c)
}

// currentSource forwards draws to the cluster's current source, so that replacing the source also affects clients that
// are already running.
type currentSource struct{ env *env.Env }

// Choose implements choice.Source.
func (s currentSource) Choose(l choice.Label, n int) int { return s.env.Source.Choose(l, n) }

// MayCrash reports whether Crash may be called for client c: it is not closing, and has not restarted too often.
func (cs *Clients) MayCrash(c int) bool {
	return !cs.all[c].closing && cs.all[c].incarnation+1 < trace.MaxIncarnations
}

// Crash kills client c's process and restarts it immediately. Its pending calls never return.
func (cs *Clients) Crash(c int) {
	cs.Begin(trace.ClientCrashed, c)
	cs.env.Inject(fault.ClientCrash)
	cs.exit(c)
	cs.all[c].incarnation++
	cs.Start(c)
}

// Stop terminates client c's process. It is used for clients that have no Close method.
func (cs *Clients) Stop(c int) {
	cs.all[c].closed = true
	cs.Begin(trace.ClientStopped, c)
	cs.env.Emit()
	cs.exit(c)
}

// exit kills client c's process, dropping its connections and timers without notifying it.
func (cs *Clients) exit(c int) {
	cs.env.Net.Crash(&cs.env.Queue, cs.env.Source, cs.env.ClientHost(c))
	cl := &cs.all[c]
	cl.conns = cl.conns[:0]
	cl.wake = clock.Never
	cs.armTimer(c)
	cs.env.Disarm(env.RefusedDial, c)
}

// JumpClock shifts client c's clock by the given amount.
func (cs *Clients) JumpClock(c int, by clock.Time) {
	cs.all[c].clock.Jump(cs.env.Now(), by)
	cs.Begin(trace.ClockJumped, c).Jump = by
	cs.env.Inject(fault.ClockJump)
	cs.armTimer(c) // The client's timer runs on the clock that just jumped, so reschedule it.
}

// JumpWallClock shifts client c's wall clock by the given amount without changing its monotonic clock. The simulator
// keeps no wall clock for a client, so the jump is an input, which a paused or closed client must not be given.
func (cs *Clients) JumpWallClock(c int, by clock.Time) {
	cs.Begin(trace.FaultInjected, c).Jump = by
	cs.env.Inject(fault.WallClockJump)
	cs.Step(c, &adapter.Input{Kind: adapter.Tick, Jump: by})
}

// Process returns client c's instance of the client under test.
func (cs *Clients) Process(c int) adapter.Client { return cs.all[c].process.Client }

// Wake returns the time on client c's clock at which the client last asked to be woken.
func (cs *Clients) Wake(c int) clock.Time { return cs.all[c].wake }

// AttachProbes directs the coverage probes of the existing processes to the Env's counters.
func (cs *Clients) AttachProbes() {
	for i := range cs.all {
		cs.env.Probes.Attach(cs.all[i].process.Client)
	}
}

// Close releases the processes' resources. A later Reset creates new processes.
func (cs *Clients) Close() error {
	var errs []error
	// Include the slice's spare capacity, which still holds processes if an earlier run had more clients.
	for _, cl := range cs.all[:cap(cs.all)] {
		if closer, ok := cl.process.Client.(io.Closer); ok {
			cs.enter()
			errs = append(errs, closer.Close())
			cs.leave()
		}
	}
	cs.all = nil
	return errors.Join(errs...)
}
