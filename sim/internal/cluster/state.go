package cluster

import (
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// CopyFrom makes w equal to src, which runs cores and audits of the same types. It reuses the memory of w. Hash,
// counts, trace and history are no part of the state: w keeps its own. The clone asks the same source as src until
// SetSource.
func (w *Cluster) CopyFrom(src *Cluster) {
	e, from := &w.env, &src.env
	e.p, e.slot, e.src, e.healed = from.p, from.slot, from.src, from.healed
	e.prefixes, e.lives = from.prefixes, from.lives
	e.owners.copyFrom(&from.owners)
	e.queue.CopyFrom(&from.queue)
	w.net.CopyFrom(&src.net)
	w.servers.service.CopyFrom(&src.servers.service)
	w.servers.deaf = append(w.servers.deaf[:0], src.servers.deaf...)
	w.servers.written = append(w.servers.written[:0], src.servers.written...)
	w.clients.copyFrom(&src.clients)
	w.callers.all = append(w.callers.all[:0], src.callers.all...)
	w.nemesis.copyFrom(&src.nemesis)
	w.byzantine.left = src.byzantine.left
	for i, a := range e.log.audits {
		a.CopyFrom(from.log.audits[i])
	}
}

// TakeLog makes w, which is a clone of from, go on with its hash, its listeners and its trace. from has none then.
func (w *Cluster) TakeLog(from *Cluster) {
	l, old := &w.env.log, &from.env.log
	l.step, l.hash, l.listeners, l.trace = old.step, old.hash, old.listeners, old.trace
	old.listeners, old.trace = nil, nil
	l.subscribe()
	old.subscribe()
}

// AppendState appends the canonical encoding of the world: worlds of equal parameters and equal encodings behave alike
// from here on, given the same answers.
func (w *Cluster) AppendState(dst []byte) []byte {
	e := encoder{state.Encoder{Dst: dst}, w.Now()}
	e.Bool(w.env.healed)
	e.Dst = w.env.queue.AppendState(e.Dst)
	e.Dst = w.net.AppendState(e.now, e.Dst)
	e.Dst = w.servers.service.AppendState(e.now, e.Dst)
	for i, deaf := range w.servers.deaf {
		e.Bool(deaf && w.servers.service.Sessions[i].Open)
	}
	w.nemesis.append(&e)
	if w.env.p.Server.Byzantine.Budget > 0 {
		e.Uint(uint64(w.byzantine.left))
	}
	w.clients.append(&e)
	w.callers.append(&e)
	for _, a := range w.env.log.audits {
		e.Dst = a.AppendState(e.now, e.Dst)
	}
	return e.Dst
}

// OutOfOrder reports whether a client or a caller has begun while one like it, with a lower number, has not. Those that
// have not begun are alike: for every run that comes here there is one that does not, with the two exchanged. Client
// options that make clients differ (Jitter, clocks that drift) break this symmetry.
func (w *Cluster) OutOfOrder() bool {
	p := &w.env.p
	begun := func(c, k int) bool {
		v := w.callers.of(c, k)
		return v.state != thinking || int(v.left) != p.Ops
	}
	for c := range p.Clients {
		for k := range p.Callers {
			if begun(c, k) && (k > 0 && !begun(c, k-1) || k == 0 && c > 0 && !begun(c-1, 0)) {
				return true
			}
		}
	}
	return false
}

// encoder appends values to a canonical encoding.
type encoder struct {
	state.Encoder
	now clock.Time
}
