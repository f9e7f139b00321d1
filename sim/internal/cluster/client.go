package cluster

import (
	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/reference"
	"ticketing/sim/server"
	"ticketing/sim/state"
)

// clients are the client processes of a world. They do the job of the real shell: they connect each core to the
// simulated network, and emit an event for each step.
type clients struct {
	*env
	newCore  NewCore
	net      *network.Net
	sessions *server.Server // a dial takes a session
	callers  *workload      // they get the outcomes
	all      []client
	dialers  []dialer             // by connection
	input    demux.Input          // the next input of a core
	orphans  [MaxClients][]uint64 // for the trace: tokens that each client releases by itself
	frame    reference.Frame
	probes   *probe.Counts
}

// dialer is the client's end of a connection. It stays known while the connection still moves bytes.
type dialer struct {
	client int16
	life   uint8
	gen    trace.ConnID
}

// client is one client process: the core, its clock, and its connections.
type client struct {
	core       demux.Core
	clock      clock.Local
	conns      []driverConn
	seen       demux.Time       // the latest reading of the clock that the core got
	wake       demux.Time       // the deadline of the core after its last step
	refused    demux.Generation // a dial for which the network had no connection left: it ends at once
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
	clear(d.lives[:])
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
		if p.HealAt > 0 { // else a complete search would visit each world four times for each client
			offset += clock.Time(d.choose(choice.Clocks, "clock.offset", 4)) * clock.Second
		}
		conns := state.Resize(c.conns, p.Core.MaxClosing+1)
		for k := range conns {
			conns[k].clear()
		}
		*c = client{core: c.core, conns: conns, wake: demux.Never,
			clock: clock.NewLocal(offset, d.clockRate(p.ClientPPM))}
	}
}

// coreOptions are those of client i: the scenario's, with a prefix and a jitter of its own.
func (d *clients) coreOptions(i int) demux.Options {
	o := d.p.Core
	o.Prefix = d.prefixes[i][d.lives[i]]
	if o.Jitter != 0 {
		o.Jitter += uint64(i)
	}
	return o
}

func (d *clients) makeCore(i int) demux.Core {
	core, err := d.newCore(d.coreOptions(i))
	if err != nil {
		panic(ContractViolation("a core refuses valid options: " + err.Error()))
	}
	d.probes.Attach(core)
	return core
}

// newInput clears the next input and sets its kind. The caller fills in the rest and calls step.
func (d *clients) newInput(kind demux.InputKind) *demux.Input {
	d.input = demux.Input{}
	d.input.Kind = kind
	return &d.input
}

// step gives the next input to the core of client c and performs the effects.
func (d *clients) step(c int) {
	cl := &d.all[c]
	now := d.local(c)
	cl.seen = max(cl.seen, now)
	effects := cl.core.Step(now, &d.input)
	traced := d.log.trace == nil
	for i := range effects {
		if !traced && effects[i].Kind != demux.EffectComplete { // who got a grant comes first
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

// begin is env.begin for what a client or one of its callers does.
func (d *clients) begin(kind trace.Kind, c int) *trace.Event {
	e := d.env.begin(kind)
	e.Client, e.Incarnation = int16(c), d.lives[c]
	return e
}

// local is what the clock of client c shows.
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
		d.callers.completed(c, e)
	default:
		panic(ContractViolation("a core asks for an effect that does not exist"))
	}
}

// crash ends a client process and starts a new one, which knows nothing.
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
	cl.refused, cl.seen, cl.wake = 0, 0, demux.Never
	cl.firstOwner = 0
	d.lives[c]++
	cl.core.Reset(d.coreOptions(c))
}

func (d *clients) copyFrom(src *clients) {
	d.dialers = append(d.dialers[:0], src.dialers...)
	d.all = state.Resize(d.all, len(src.all))
	for i := range d.all {
		to, from := &d.all[i], &src.all[i]
		core, conns := to.core, state.Resize(to.conns, len(from.conns))
		*to = *from
		if core == nil {
			core = d.makeCore(i)
		}
		core.CopyFrom(from.core)
		for k := range conns {
			conns[k].copyFrom(&from.conns[k])
		}
		to.core, to.conns = core, conns
	}
}

func (d *clients) append(e *encoder) {
	for i := range d.dialers {
		e.Uint(uint64(d.dialers[i].client + 1))
	}
	for i := range d.all {
		c := &d.all[i]
		e.Dst = c.clock.AppendState(e.now, e.Dst)
		e.Dst = c.core.AppendState(d.local(i), e.Dst)
		e.Uint(uint64(max(0, c.seen-d.local(i))), uint64(d.lives[i]), uint64(c.refused), uint64(c.done))
		if d.p.forgesOwners() {
			e.Uint(c.firstOwner)
		}
		e.Bool(c.closing, c.closed)
		for k := range c.conns {
			c.conns[k].append(e)
		}
	}
}
