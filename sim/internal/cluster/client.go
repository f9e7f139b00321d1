package cluster

import (
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// clients runs the client processes. It stands in for the real I/O loop: it connects each core to the simulated network
// and emits an event for every input and effect.
type clients struct {
	component
	newCore  NewCore
	net      *network.Net
	servers  *servers  // each dial reserves a session there
	workload *workload // receives the outcomes
	all      []client
	dialers  []dialer             // indexed by network connection
	input    demux.Input          // the input under construction; see newInput
	orphans  [MaxClients][]uint64 // tokens already reported by traceOrphans
	frame    wire.Message         // scratch space for parsing
	lastRead replyStream          // the latest read of any client, from the start of its first frame
	probes   *probe.Counts
}

// A dialer identifies the client's end of a network connection. It outlives the clientConn, because bytes can still be
// in flight after the client has closed or crashed.
type dialer struct {
	client      int16
	incarnation uint8
	gen         trace.ConnID
}

// client is one client process: the core, its clock, and its connections.
type client struct {
	core    demux.Core
	clock   clock.Local
	conns   []clientConn
	seen    demux.Time       // the highest clock reading passed to the core
	wake    demux.Time       // the deadline of the core after its last step
	refused demux.Generation // a dial that is about to fail because the network is out of connections
	closing bool             // Close was called
	closed  bool             // Close has completed
	done    int              // callers that have finished

	// The first and the latest owner that this incarnation wrote, if hasOwners is set. Forged grants use them.
	firstOwner, lastOwner uint64
	hasOwners             bool
}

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
		if c.core == nil {
			c.core = cs.makeCore(i)
		} else {
			c.core.Reset(cs.coreOptions(i))
		}

		offset := p.Uptime
		if p.HealAt > 0 { // in model checking, the draw would quadruple the states per client
			offset += clock.Time(cs.choose("clock.offset", 4)) * clock.Second
		}
		conns := state.Resize(c.conns, p.Core.MaxClosing+1)
		for k := range conns {
			conns[k].clear()
		}
		*c = client{
			core:  c.core,
			conns: conns,
			wake:  demux.Never,
			clock: clock.NewLocal(offset, cs.clockRate(p.ClientPPM)),
		}
	}
}

// coreOptions returns the options of the scenario with the owner base, secret and jitter seed of client i.
func (cs *clients) coreOptions(i int) demux.Options {
	o := cs.p.Core
	o.OwnerBase = cs.ownerBase(i)
	o.Secret = cs.secretOf(i)
	if o.Jitter != 0 {
		o.Jitter += uint64(i)
	}
	return o
}

func (cs *clients) makeCore(i int) demux.Core {
	core, err := cs.newCore(cs.coreOptions(i))
	if err != nil {
		panic(ContractViolation("the core rejects valid options: " + err.Error()))
	}
	cs.probes.Attach(core)
	return core
}

// newInput starts an input, which the caller completes before calling step.
func (cs *clients) newInput(kind demux.InputKind) *demux.Input {
	cs.input = demux.Input{}
	cs.input.Kind = kind
	return &cs.input
}

// step feeds the current input to the core of client c and performs the effects.
func (cs *clients) step(c int) {
	cl := &cs.all[c]
	now := cs.local(c)
	cl.seen = max(cl.seen, now)
	effects := cl.core.Step(now, &cs.input)

	traced := cs.log.trace == nil
	for i := range effects {
		if !traced && effects[i].Kind != demux.EffectComplete { // report orphans after outcomes and before I/O
			traced = true
			cs.traceOrphans(c)
		}
		cs.perform(c, &effects[i])
	}
	if !traced {
		cs.traceOrphans(c)
	}

	cl.wake = cl.core.Deadline()
	cs.begin(trace.StepEnded, c).Timer = clock.Time(cl.wake)
	cs.emit()
	cs.armTimer(c)
}

// begin starts an event of client c or one of its callers.
func (cs *clients) begin(kind trace.Kind, c int) *trace.Event {
	e := cs.env.begin(kind)
	e.Client = int16(c)
	e.Incarnation = cs.incarnations[c]
	return e
}

// local reads the clock of client c.
func (cs *clients) local(c int) demux.Time { return demux.Time(cs.all[c].clock.Local(cs.queue.Now())) }

func (cs *clients) armTimer(c int) {
	cl := &cs.all[c]
	if cl.wake == demux.Never {
		cs.queue.Clear(cs.slot[clientTimer] + c)
		return
	}
	at := max(cl.clock.Global(clock.Time(cl.wake)), cs.queue.Now())
	cs.queue.Set(cs.slot[clientTimer]+c, at, at+cs.p.TimerLag)
}

func (cs *clients) tick(c int) {
	if cs.local(c)-cs.all[c].wake >= demux.Time(clock.Second) {
		cs.probes.Hit(probeLateTimer)
	}
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(demux.InputTick)
	cs.step(c)
}

func (cs *clients) perform(c int, e *demux.Effect) {
	switch e.Kind {
	case demux.EffectDial:
		cs.dial(c, e)
	case demux.EffectWrite:
		cs.write(c, e)
	case demux.EffectClose:
		cs.close(c, e)
	case demux.EffectComplete:
		cs.workload.completed(c, e)
	default:
		panic(ContractViolation("the core returns an unknown effect"))
	}
}

// crash replaces client c with a new incarnation that has no state.
func (cs *clients) crash(c int) {
	cs.begin(trace.ClientCrashed, c)
	cs.emit()

	cs.net.Crash(&cs.queue, cs.src, cs.clientHost(c))
	cl := &cs.all[c]
	for k := range cl.conns {
		cl.conns[k].clear()
	}
	cs.queue.Clear(cs.slot[clientTimer] + c)
	cs.queue.Clear(cs.slot[refusedDial] + c)

	cl.refused = 0
	cl.seen = 0
	cl.wake = demux.Never
	cl.hasOwners = false
	cs.incarnations[c]++
	cl.core.Reset(cs.coreOptions(c))
}

func (cs *clients) copyFrom(src *clients) {
	cs.dialers = append(cs.dialers[:0], src.dialers...)
	cs.all = state.Resize(cs.all, len(src.all))
	for i := range cs.all {
		to := &cs.all[i]
		from := &src.all[i]
		core := to.core
		conns := state.Resize(to.conns, len(from.conns))
		*to = *from

		if core == nil {
			core = cs.makeCore(i)
		}
		core.CopyFrom(from.core)
		for k := range conns {
			conns[k].copyFrom(&from.conns[k])
		}
		to.core = core
		to.conns = conns
	}
}

func (cs *clients) encode(e *encoder) {
	for i := range cs.dialers {
		e.Uint(uint64(cs.dialers[i].client + 1))
	}
	for i := range cs.all {
		c := &cs.all[i]
		e.Dst = c.clock.AppendState(e.now, e.Dst)
		e.Dst = c.core.AppendState(cs.local(i), e.Dst)
		e.Uint(uint64(max(0, c.seen-cs.local(i))), uint64(cs.incarnations[i]), uint64(c.refused), uint64(c.done))
		if cs.p.forgesOwners() {
			e.Uint(c.firstOwner, c.lastOwner)
			e.Bool(c.hasOwners)
		}
		e.Bool(c.closing, c.closed)
		for k := range c.conns {
			c.conns[k].encode(e)
		}
	}
}
