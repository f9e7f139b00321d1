package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
)

// clients runs the client processes. It passes each process its inputs (calls, received bytes and so on) and carries
// out the dials, writes and other effects that the process requests. Every input and effect is recorded as an event.
//
// Methods identify a client by its index c. Each start or restart of a client's process begins a new incarnation.
type clients struct {
	component `state:"own"`
	adapter   *adapter.Adapter `state:"own"`
	keepReads bool             `state:"own"` // see Cluster.KeepReads
	net       *network.Net     `state:"own"`
	servers   *servers         `state:"own"` // used to reserve the node's end of each new connection
	workload  *workload        `state:"own"` // receives call outcomes
	all       []client
	dialers   []dialer                   // indexed by network connection
	input     adapter.Input              `state:"scratch"` // the input under construction; see newInput
	orphans   [trace.MaxClients][]orphan `state:"own"`     // orphaned grants already reported in the trace
	frame     wire.Message               `state:"scratch"` // reused for parsing frames, to avoid allocation
	replies   []byte                     `state:"scratch"` // readReplies joins a partial reply and new bytes here
}

// A dialer identifies the client's end of a network connection. It outlives the clientConn, because bytes can still be
// in flight after the client has closed or crashed.
type dialer struct {
	client      int16
	incarnation uint8        `state:"report"`
	id          trace.ConnID `state:"derived: clientConn.id"`
}

// A process is an instance of the client under test, along with any optional interfaces it implements.
type process struct {
	adapter.Client
	attributor adapter.Attributor  `state:"own"`
	checker    adapter.SelfChecker `state:"own"`
	logger     adapter.Logger      `state:"own"`
	read       []byte              `state:"scratch"` // buffer lent to the client as Input.Data
}

// client is one client process with its clock and connections. Other components may read its fields but must modify
// them only through methods on clients.
type client struct {
	process        process
	clock          clock.Local
	conns          []clientConn
	highestReading clock.Time // the highest clock reading passed to Step in this incarnation
	wake           clock.Time `state:"derived: process"`                // wakeup time requested after the last step
	spin           spin       `state:"neutral: a busy loop is a cycle"` // see checkSpin
	closing        bool       // Close was called
	closed         bool       // Close has completed

	// firstOwner and lastOwner are the first and most recent owner IDs that this process has sent. Byzantine nodes use
	// them to forge plausible grants. They are valid only if hasOwners is set.
	firstOwner, lastOwner uint64
	hasOwners             bool
}

// reset prepares the clients for a new run and gives each clock a random offset and drift. It creates any missing
// processes but does not start them.
func (cs *clients) reset() {
	p := &cs.p
	cs.dialers = state.Resize(cs.dialers, p.Net.Conns)
	for i := range cs.dialers {
		cs.dialers[i] = dialer{client: trace.None}
	}
	clear(cs.incarnations[:])
	clear(cs.orphans[:])

	cs.all = state.Resize(cs.all, p.Clients)
	for i := range cs.all {
		c := &cs.all[i]
		if c.process.Client == nil {
			c.process = cs.newProcess()
		}

		offset := p.Uptime
		if !p.IsScope() { // A random offset would quadruple the model checker's states for each client.
			offset += clock.Time(cs.choose("clock.offset", 4)) * clock.Second
		}
		*c = client{process: c.process, conns: c.conns[:0], clock: clock.NewLocal(offset, cs.drawDrift(p.ClientPPM))}
	}
}

// newProcess creates an instance of the client under test and detects which optional interfaces it implements.
func (cs *clients) newProcess() process {
	cs.enter()
	p := process{Client: cs.adapter.New()}
	cs.probes.Attach(p.Client)
	cs.leave()

	p.attributor, _ = p.Client.(adapter.Attributor)
	p.checker, _ = p.Client.(adapter.SelfChecker)
	p.logger, _ = p.Client.(adapter.Logger)
	return p
}

// start configures and starts client c's process, either at the beginning of a run or after a crash.
func (cs *clients) start(c int) {
	cl := &cs.all[c]
	setup := &adapter.Setup{
		Index:     c,
		Addrs:     cs.names.Addrs,
		Secret:    cs.secretOf(c),
		Keys:      cs.p.Keys,
		Seed:      (cs.p.Entropy*trace.MaxClients+uint64(c))*trace.MaxIncarnations + uint64(cs.incarnations[c]),
		OwnerBase: cs.ownerBase(c),
		Tuning:    cs.p.Tuning,
		OpShift:   cs.p.OpShift,
		Scope:     cs.p.IsScope(),
		NoCancel:  !cs.mayCancel(),
		Source:    cs.env,
		Probes:    cs.probes,

		// The client uses these callbacks to consult the simulator in the middle of a step.
		Reserve:     func(id trace.ConnID, size int) (int, trace.Time) { return cs.reserve(c, id, size) },
		MaybeInject: func(f fault.Fault, id trace.ConnID) (bool, trace.Time) { return cs.transportFault(c, f, id) },
		Preempter:   preempter{cs, c},
	}
	cs.enter()
	err := cl.process.Start(cs.local(c), setup)
	cs.leave()
	cs.collect(c, err)

	cl.highestReading = 0 // The new incarnation has not taken a step yet.
	cl.hasOwners = false
	cs.poll(c)
	cs.armTimer(c)
}

// newInput resets and returns the shared input, which the caller fills in before calling step.
func (cs *clients) newInput(kind adapter.InputKind) *adapter.Input {
	cs.input = adapter.Input{}
	cs.input.Kind = kind
	return &cs.input
}

// step passes the input prepared by newInput to client c, performs the resulting effects, and reschedules the client's
// timer.
func (cs *clients) step(c int) {
	cl := &cs.all[c]
	now := cs.local(c)
	cl.highestReading = max(cl.highestReading, now)
	cs.enter()
	effects, err := cl.process.Step(now, &cs.input)
	cs.leave()
	cs.collect(c, err)

	// Trace any new orphans (grants that no caller wants) just before the step's first I/O effect, so that each orphan
	// appears before the write that releases it.
	orphansDue := cs.log.trace != nil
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
	cs.begin(trace.StepEnded, c).Timer = cl.wake
	cs.emit()
	cs.armTimer(c)
}

// collect gathers the log lines and failures that client c reported during a call to Start or Step. If that call
// returned an error, collect also ends the run.
func (cs *clients) collect(c int, err error) {
	p := &cs.all[c].process
	if p.logger != nil {
		cs.collectLog(c, p.logger)
	}
	if p.checker != nil {
		cs.collectFindings(p.checker)
	}
	if err != nil {
		panic(halt{err})
	}
}

// poll asks client c when it wants to be woken.
func (cs *clients) poll(c int) {
	cl := &cs.all[c]
	cs.enter()
	cl.wake = cl.process.Deadline()
	cs.leave()
}

// begin starts an event for client c or one of its callers.
func (cs *clients) begin(kind trace.Kind, c int) *trace.Event {
	e := cs.env.begin(kind)
	e.Client = int16(c)
	e.Incarnation = cs.incarnations[c]
	e.Local = cs.local(c)
	return e
}

// local returns the current time on client c's clock.
func (cs *clients) local(c int) clock.Time { return cs.all[c].clock.Local(cs.queue.Now()) }

// armTimer schedules client c's next wakeup, converting the requested time from the client's local clock. The wakeup
// may be late by up to Params.TimerLag.
func (cs *clients) armTimer(c int) {
	cl := &cs.all[c]
	if cl.wake == clock.Never {
		cs.queue.Clear(cs.firstSlot[clientTimer] + c)
		return
	}
	at := max(cl.clock.Global(cl.wake), cs.queue.Now())
	cs.queue.Set(cs.firstSlot[clientTimer]+c, at, at+cs.p.TimerLag)
}

// tick wakes client c when its timer fires.
func (cs *clients) tick(c int) {
	cs.checkSpin(c)
	if cs.local(c)-cs.all[c].wake >= clock.Second {
		cs.probes.Hit(probeLateTimer)
	}
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(adapter.Tick)
	cs.step(c)
}

// perform executes one effect returned by client c.
func (cs *clients) perform(c int, e *adapter.Effect) {
	switch e.Kind {
	case adapter.Dial:
		cs.dial(c, e)
	case adapter.Write:
		cs.write(c, e)
	case adapter.Close:
		cs.close(c, e)
	case adapter.Return:
		cs.workload.completed(c, e)
		if e.Op == trace.CloseOp {
			cs.all[c].closed = true
		}
	case adapter.ReleaseEnded:
		ended := cs.begin(trace.ReleaseEnded, c)
		ended.Key, ended.Token, ended.Outcome, ended.Cause = cs.keyOf([]byte(e.Key)), e.Token, e.Outcome, e.Cause
		cs.emit()
	case adapter.AttemptEnded:
		cs.workload.attemptEnded(c, e)
	case adapter.AttemptBegan:
		cs.workload.attemptBegan(c, e)
	case adapter.Read:
		// One of the client's threads read from the socket while another thread was preempted during a send. The
		// simulator has already delivered the bytes, so it only needs to record the read in the trace.
		cs.begin(trace.ReadWhilePreempted, c).Conn = e.Conn
		cs.emit()
	case adapter.Block:
		cs.begin(trace.InputBlocked, c).Conn = e.Conn
		cs.emit()
	default:
		breach("the client returns an unknown effect")
	}
}

// jumpClock shifts client c's clock by the given amount.
func (cs *clients) jumpClock(c int, by clock.Time) {
	cs.all[c].clock.Jump(cs.queue.Now(), by)
	cs.begin(trace.ClockJumped, c).Jump = by
	cs.inject(fault.ClockJump)
	cs.armTimer(c) // The client's timer runs on the clock that just jumped, so reschedule it.
}

// markClosing records that the workload has started closing client c.
func (cs *clients) markClosing(c int) { cs.all[c].closing = true }

// stop terminates client c's process. It is used for clients that have no Close method.
func (cs *clients) stop(c int) {
	cs.all[c].closed = true
	cs.begin(trace.ClientStopped, c)
	cs.emit()
	cs.exit(c)
}

// exit kills client c's process, dropping its connections and timers without notifying it.
func (cs *clients) exit(c int) {
	cs.net.Crash(&cs.queue, cs.src, cs.clientHost(c))
	cl := &cs.all[c]
	cl.conns = cl.conns[:0]
	cl.wake = clock.Never
	cs.armTimer(c)
	cs.queue.Clear(cs.firstSlot[refusedDial] + c)
}

// copyFrom makes cs a deep copy of src, reusing existing processes and buffers.
func (cs *clients) copyFrom(src *clients) {
	cs.dialers = append(cs.dialers[:0], src.dialers...)
	cs.all = state.Resize(cs.all, len(src.all))
	for i := range cs.all {
		to := &cs.all[i]
		from := &src.all[i]
		process := to.process
		conns := state.Resize(to.conns, len(from.conns))
		*to = *from

		if process.Client == nil {
			process = cs.newProcess()
		}
		cs.enter()
		process.Client.(adapter.Cloner).CopyFrom(from.process.Client)
		cs.leave()
		for j := range conns {
			conns[j].copyFrom(&from.conns[j])
		}
		to.process = process
		to.conns = conns
	}
}

// appendProcess appends the encoded state of client c's process to dst.
func (cs *clients) appendProcess(c int, dst []byte) []byte {
	cs.enter()
	dst = cs.all[c].process.Client.(adapter.Cloner).AppendState(cs.local(c), dst)
	cs.leave()
	return dst
}

// encode appends every client's state for the model checker.
func (cs *clients) encode(e *encoder) {
	for i := range cs.dialers {
		e.Uint(uint64(cs.dialers[i].client + 1))
	}
	for i := range cs.all {
		c := &cs.all[i]
		e.Dst = c.clock.AppendState(e.now, e.Dst)
		e.Dst = cs.appendProcess(i, e.Dst)

		// Encode how far behind the clock is. After a backward jump, a client may freeze its timers until the clock
		// catches up, and the client's encoded state does not include this delay.
		behind := max(0, c.highestReading-cs.local(i))
		e.Uint(uint64(behind), uint64(cs.incarnations[i]))
		if cs.forgesOwners() {
			e.Uint(c.firstOwner, c.lastOwner)
			e.Bool(c.hasOwners)
		}
		e.Bool(c.closing, c.closed)
		for j := range c.conns {
			if k := &c.conns[j]; !k.isFree() {
				e.Uint(uint64(j + 1))
				k.encode(e, c.conns)
			}
		}
		e.Uint(0) // Terminate the connection list.
	}
}
