package cluster

import (
	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
	"ticketing/sim/internal/reference"
	"ticketing/sim/server"
	"ticketing/sim/state"
)

// clients runs the client processes. It stands in for the real I/O loop: it connects each core to the simulated network
// and emits an event for every input and effect.
type clients struct {
	component
	newCore  NewCore
	net      *network.Net
	sessions *server.Server // each dial reserves a session here
	workload *workload      // receives the outcomes
	all      []client
	dialers  []dialer             // indexed by network connection
	input    demux.Input          // the input under construction; see newInput
	orphans  [MaxClients][]uint64 // tokens already reported by traceOrphans
	frame    reference.Frame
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
	core       demux.Core
	clock      clock.Local
	conns      []clientConn
	seen       demux.Time       // the highest clock reading passed to the core
	wake       demux.Time       // the deadline of the core after its last step
	refused    demux.Generation // a dial that is about to fail because the network is out of connections
	closing    bool             // Close was called
	closed     bool             // Close has completed
	firstOwner uint64           // hash of the first owner that this incarnation wrote, or 0
	done       int              // callers that have finished
}

func (d *clients) reset() {
	p := &d.p
	d.dialers = state.Resize(d.dialers, p.Net.Conns)
	for i := range d.dialers {
		d.dialers[i] = dialer{client: trace.None}
	}
	clear(d.incarnations[:])
	clear(d.orphans[:])

	d.all = state.Resize(d.all, p.Clients)
	for i := range d.all {
		c := &d.all[i]
		if c.core == nil {
			c.core = d.makeCore(i)
		} else {
			c.core.Reset(d.coreOptions(i))
		}

		offset := p.Uptime
		if p.HealAt > 0 { // in model checking, the draw would quadruple the states per client
			offset += clock.Time(d.choose("clock.offset", 4)) * clock.Second
		}
		conns := state.Resize(c.conns, p.Core.MaxClosing+1)
		for k := range conns {
			conns[k].clear()
		}
		*c = client{
			core:  c.core,
			conns: conns,
			wake:  demux.Never,
			clock: clock.NewLocal(offset, d.clockRate(p.ClientPPM)),
		}
	}
}

// coreOptions returns the options of the scenario with a distinct identity and jitter seed for client i.
func (d *clients) coreOptions(i int) demux.Options {
	o := d.p.Core
	o.Prefix = d.prefixes[i][d.incarnations[i]]
	if o.Jitter != 0 {
		o.Jitter += uint64(i)
	}
	return o
}

func (d *clients) makeCore(i int) demux.Core {
	core, err := d.newCore(d.coreOptions(i))
	if err != nil {
		panic(ContractViolation("the core rejects valid options: " + err.Error()))
	}
	d.probes.Attach(core)
	return core
}

// newInput starts an input, which the caller completes before calling step.
func (d *clients) newInput(kind demux.InputKind) *demux.Input {
	d.input = demux.Input{}
	d.input.Kind = kind
	return &d.input
}

// step feeds the current input to the core of client c and performs the effects.
func (d *clients) step(c int) {
	cl := &d.all[c]
	now := d.local(c)
	cl.seen = max(cl.seen, now)
	effects := cl.core.Step(now, &d.input)

	traced := d.log.trace == nil
	for i := range effects {
		if !traced && effects[i].Kind != demux.EffectComplete { // report orphans after outcomes and before I/O
			traced = true
			d.traceOrphans(c)
		}
		d.perform(c, &effects[i])
	}
	if !traced {
		d.traceOrphans(c)
	}

	cl.wake = cl.core.Deadline()
	d.begin(trace.StepEnded, c).Timer = clock.Time(cl.wake)
	d.emit()
	d.armTimer(c)
}

// begin starts an event of client c or one of its callers.
func (d *clients) begin(kind trace.Kind, c int) *trace.Event {
	e := d.env.begin(kind)
	e.Client = int16(c)
	e.Incarnation = d.incarnations[c]
	return e
}

// local reads the clock of client c.
func (d *clients) local(c int) demux.Time { return demux.Time(d.all[c].clock.Local(d.queue.Now())) }

func (d *clients) armTimer(c int) {
	cl := &d.all[c]
	if cl.wake == demux.Never {
		d.queue.Clear(d.slot[clientTimer] + c)
		return
	}
	at := max(cl.clock.Global(clock.Time(cl.wake)), d.queue.Now())
	d.queue.Set(d.slot[clientTimer]+c, at, at+d.p.TimerLag)
}

func (d *clients) tick(c int) {
	if d.local(c)-d.all[c].wake >= demux.Time(clock.Second) {
		d.probes.Hit(probeLateTimer)
	}
	d.begin(trace.TimerFired, c)
	d.emit()
	d.newInput(demux.InputTick)
	d.step(c)
}

func (d *clients) perform(c int, e *demux.Effect) {
	switch e.Kind {
	case demux.EffectDial:
		d.dial(c, e)
	case demux.EffectWrite:
		d.write(c, e)
	case demux.EffectClose:
		d.close(c, e)
	case demux.EffectComplete:
		d.workload.completed(c, e)
	default:
		panic(ContractViolation("the core returns an unknown effect"))
	}
}

// crash replaces client c with a new incarnation that has no state.
func (d *clients) crash(c int) {
	d.begin(trace.ClientCrashed, c)
	d.emit()

	d.net.Crash(&d.queue, d.src, d.clientHost(c))
	cl := &d.all[c]
	for k := range cl.conns {
		cl.conns[k].clear()
	}
	d.queue.Clear(d.slot[clientTimer] + c)
	d.queue.Clear(d.slot[refusedDial] + c)

	cl.refused = 0
	cl.seen = 0
	cl.wake = demux.Never
	cl.firstOwner = 0
	d.incarnations[c]++
	cl.core.Reset(d.coreOptions(c))
}

func (d *clients) copyFrom(src *clients) {
	d.dialers = append(d.dialers[:0], src.dialers...)
	d.all = state.Resize(d.all, len(src.all))
	for i := range d.all {
		to := &d.all[i]
		from := &src.all[i]
		core := to.core
		conns := state.Resize(to.conns, len(from.conns))
		*to = *from

		if core == nil {
			core = d.makeCore(i)
		}
		core.CopyFrom(from.core)
		for k := range conns {
			conns[k].copyFrom(&from.conns[k])
		}
		to.core = core
		to.conns = conns
	}
}

func (d *clients) encode(e *encoder) {
	for i := range d.dialers {
		e.Uint(uint64(d.dialers[i].client + 1))
	}
	for i := range d.all {
		c := &d.all[i]
		e.Dst = c.clock.AppendState(e.now, e.Dst)
		e.Dst = c.core.AppendState(d.local(i), e.Dst)
		e.Uint(uint64(max(0, c.seen-d.local(i))), uint64(d.incarnations[i]), uint64(c.refused), uint64(c.done))
		if d.p.forgesOwners() {
			e.Uint(c.firstOwner)
		}
		e.Bool(c.closing, c.closed)
		for k := range c.conns {
			c.conns[k].encode(e)
		}
	}
}
