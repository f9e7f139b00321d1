package network

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

var labelOp = choice.Label{Stream: choice.Workload, Name: "test.op"}

// harness drives a Net at random and checks its guarantees. Its actions depend only on the Net and the source, so two
// harnesses with equivalent Nets act identically.
type harness struct {
	t      testing.TB
	n      Net
	faults injector
	q      clock.Queue
	src    choice.Seeded
	conn   []ledger
	log    []byte // events so far, with relative times
	data   []byte
}

// ledger is what the harness knows of a connection.
type ledger struct {
	opened, accepted bool
	ended            [2]bool // had its EventClosed, or its host crashed
	writing          bool
	pending          []byte    // data of the outstanding write
	sent             [2][]byte // bytes accepted from the dialer, and bytes written by the acceptor
	got              [2][]byte // received from each side
	last             [2]bool   // an event has said that no more bytes will come from that side
}

func newHarness(t testing.TB, o Options, seed uint64) *harness {
	r := &harness{t: t}
	r.reset(o, seed)
	return r
}

func (r *harness) reset(o Options, seed uint64) {
	r.src.Reset(seed)
	r.faults.net = &r.n
	r.n.Faults = &r.faults
	r.n.Reset(o, 3)
	r.n.SetProbes(new(probe.Counts))
	r.q.Reset(3+r.n.Slots(), 0)
	r.conn = make([]ledger, r.n.opts.Conns)
	for h := range r.n.opts.Hosts {
		r.n.SetListening(Host(h), true)
	}
}

func (r *harness) draw(n int) int { return r.src.Choose(labelOp, n) }

func (r *harness) copyFrom(src *harness) {
	r.n.CopyFrom(&src.n)
	r.q.CopyFrom(&src.q)
	r.src = src.src
	r.faults.rates = src.faults.rates
	r.conn = nil
	for _, l := range src.conn {
		l.pending = bytes.Clone(l.pending)
		for s := range 2 {
			l.sent[s], l.got[s] = bytes.Clone(l.sent[s]), bytes.Clone(l.got[s])
		}
		r.conn = append(r.conn, l)
	}
}

func (r *harness) state() []byte { return r.q.AppendState(r.n.AppendState(r.q.Now(), nil)) }

// step performs one random operation and then processes one event.
func (r *harness) step(healed bool) {
	op := r.draw(40)
	c := Conn(r.draw(r.n.opts.Conns))
	s := Side(r.draw(2))
	h := Host(r.draw(r.n.opts.Hosts))
	g := Host(r.draw(r.n.opts.Hosts))
	switch {
	case op < 8:
		r.dial(h, g)
	case op < 26:
		r.write(c, s)
	case op < 30 && r.n.conns[c].phase[s] != gone:
		r.n.Close(&r.q, &r.src, c, s)
	case op == 31 && !healed:
		r.crash(h)
	case op == 32 && !healed:
		r.n.Cut(&r.q, &r.src, c)
	case op == 33 && !healed:
		r.n.Partition(&r.q, h, g, r.draw(3) == 0)
	case op == 34:
		r.n.SetListening(h, r.draw(8) > 0)
	}
	r.take()
}

func (r *harness) dial(from, to Host) {
	c, ok := r.n.Dial(&r.q, &r.src, from, to)
	if !ok {
		require.Zero(r.t, c)
		return
	}
	l := &r.conn[c]
	unused := l.sent[0] == nil && l.got[0] == nil && l.sent[1] == nil && l.got[1] == nil
	require.True(r.t, unused, "a slot was used again while in use")
}

func (r *harness) write(c Conn, s Side) {
	k := &r.n.conns[c]
	if !k.canReceive(s) || k.write.pending && s == Dialer {
		return
	}
	r.data = r.data[:0]
	for range r.draw(r.n.opts.Buffer * 3 / 2) {
		r.data = append(r.data, byte(r.draw(256)))
	}
	l := &r.conn[c]
	if s == Dialer {
		l.writing, l.pending = true, bytes.Clone(r.data)
	} else {
		l.sent[s] = append(l.sent[s], r.data...)
	}
	r.n.Write(&r.q, &r.src, c, s, r.data)
	clear(r.data) // Write must have copied it
}

func (r *harness) crash(h Host) {
	for c := range r.conn {
		for s := range r.conn[c].ended {
			k := &r.n.conns[c]
			if k.host[s] == h && k.exists(Side(s)) {
				r.conn[c].ended[s] = true
				if Side(s) == Dialer {
					l := &r.conn[c] // any part of its write may have been accepted
					l.sent[s] = append(l.sent[s], l.pending...)
					l.writing, l.pending = false, nil
				}
			}
		}
	}
	r.n.Crash(&r.q, &r.src, h)
	r.forgetFree()
}

// forgetFree forgets the connections whose slots are free.
func (r *harness) forgetFree() {
	for c := range r.conn {
		if r.n.conns[c].free() {
			r.conn[c] = ledger{}
			for i := range slotsPerConn {
				require.False(r.t, r.q.Armed(r.n.slot(Conn(c), i)), "a free connection has something armed")
			}
		}
	}
}

func (r *harness) take() {
	before := r.q.Now()
	slot, ok := r.q.Take(&r.src)
	if !ok {
		return
	}
	unanswered := r.n.probes.Hits(fault.Unanswered.Probe())
	e := r.n.Take(&r.q, &r.src, slot)
	if l := &r.conn[e.Conn]; r.n.probes.Hits(fault.Unanswered.Probe()) > unanswered {
		l.sent[Dialer] = append(l.sent[Dialer], l.pending...) // any part of it may have been accepted
		l.writing, l.pending = false, nil
	}
	r.log = fmt.Appendf(r.log, "%d %d %v %q\n", r.q.Now()-before, slot, e.Kind, e.Data)
	r.check(e)
	r.forgetFree()
}

func (r *harness) check(e *Event) {
	l := &r.conn[e.Conn]
	require.False(r.t, e.Kind != EventNone && l.ended[e.Side], "an event after the end")
	switch e.Kind {
	case EventOpened:
		require.False(r.t, l.opened)
		l.opened = true
	case EventAccepted:
		require.False(r.t, l.accepted)
		l.accepted = true
	case EventReceived:
		r.checkReceived(e, l)
	case EventWrote:
		require.True(r.t, l.writing)
		require.LessOrEqual(r.t, e.N, len(l.pending))
		l.sent[Dialer] = append(l.sent[Dialer], l.pending[:e.N]...)
		l.writing, l.pending = false, nil
		require.True(r.t, bytes.HasPrefix(l.sent[Dialer], l.got[Dialer]), "more arrived than was accepted")
	case EventClosed:
		require.False(r.t, e.Side == Dialer && l.writing, "a write did not complete before EventClosed")
		require.True(r.t, e.Side == Dialer || l.accepted)
		l.ended[e.Side] = true
	}
}

func (r *harness) checkReceived(e *Event, l *ledger) {
	from := e.Side.other()
	require.NotEmpty(r.t, e.Data)
	require.True(r.t, e.Side == Acceptor && l.accepted || e.Side == Dialer && l.opened)
	require.False(r.t, l.last[from], "bytes arrived after the last")
	l.last[from] = e.Last
	l.got[from] = append(l.got[from], e.Data...)
	sent := l.sent[from]
	if from == Dialer && l.writing {
		sent = append(bytes.Clone(sent), l.pending...)
	}
	require.True(r.t, bytes.HasPrefix(sent, l.got[from]), "what arrived is not what was sent")
}

// An injector draws each fault with a fixed probability, and counts it among the probes of its Net.
type injector struct {
	net   *Net
	rates [fault.Num]uint16
}

func (in *injector) setAll(rate uint16) {
	for f := range in.rates {
		in.rates[f] = rate
	}
}

func (in *injector) Draw(src choice.Source, f fault.Fault, variants int) int {
	if in.rates[f] == 0 {
		return 0
	}
	return src.Choose(choice.Label{Stream: choice.Network, Name: f.String(), Probability: in.rates[f]}, 1+variants)
}

func (in *injector) Inject(f fault.Fault, _ Conn) { in.net.probes.Hit(f.Probe()) }

var smallOptions = Options{Hosts: 3, Conns: 4, Buffer: 20, Chunks: 3}
