package cluster

import (
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// CopyFrom makes w a clone of src, reusing the memory of w. Both must have the same types of cores and monitors. The
// clone shares the source of src until SetSource. It keeps its own step count, hash, probes, listeners and trace
// function.
func (w *Cluster) CopyFrom(src *Cluster) {
	e := &w.env
	from := &src.env
	e.p = from.p
	e.slot = from.slot
	e.src = from.src
	e.healed = from.healed
	e.prefixes = from.prefixes
	e.incarnations = from.incarnations
	e.owners.copyFrom(&from.owners)
	e.queue.CopyFrom(&from.queue)

	w.net.CopyFrom(&src.net)
	w.servers.server.CopyFrom(&src.servers.server)
	w.servers.deaf = append(w.servers.deaf[:0], src.servers.deaf...)
	w.servers.written = append(w.servers.written[:0], src.servers.written...)
	w.clients.copyFrom(&src.clients)
	w.workload.all = append(w.workload.all[:0], src.workload.all...)
	w.nemesis.copyFrom(&src.nemesis)
	w.byzantine.left = src.byzantine.left
	for i, m := range e.log.monitors {
		m.CopyFrom(from.log.monitors[i])
	}
}

// TakeLog lets the clone w continue the run of from: it takes over the step count, hash, listeners and trace function.
func (w *Cluster) TakeLog(from *Cluster) {
	l := &w.env.log
	old := &from.env.log
	l.step = old.step
	l.hash = old.hash
	l.listeners = old.listeners
	l.trace = old.trace

	old.listeners = nil
	old.trace = nil
}

// AppendState appends the canonical encoding of the state to dst. Clusters with equal parameters and encodings behave
// identically from then on, given equal draws.
func (w *Cluster) AppendState(dst []byte) []byte {
	e := encoder{Encoder: state.Encoder{Dst: dst}, now: w.Now()}
	e.Bool(w.env.healed)
	e.Dst = w.env.queue.AppendState(e.Dst)
	e.Dst = w.net.AppendState(e.now, e.Dst)
	e.Dst = w.servers.server.AppendState(e.now, e.Dst)
	for i, deaf := range w.servers.deaf {
		e.Bool(deaf && w.servers.server.Sessions[i].Open)
	}

	w.nemesis.encode(&e)
	if w.env.p.Server.Byzantine.Budget > 0 {
		e.Uint(uint64(w.byzantine.left))
	}
	w.clients.encode(&e)
	w.workload.encode(&e)
	for _, m := range w.env.log.monitors {
		e.Dst = m.AppendState(e.now, e.Dst)
	}
	return e.Dst
}

// OutOfOrder reports whether a client or caller has started before its predecessor. The model checker prunes such
// states (symmetry reduction). Callers that have not started are interchangeable, because nothing in a request depends
// on the caller's index, so every pruned run has an equivalent with the two swapped. The same holds for clients, unless
// jitter or clock drift distinguishes them.
func (w *Cluster) OutOfOrder() bool {
	p := &w.env.p
	begun := func(c, k int) bool {
		v := w.workload.of(c, k)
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
