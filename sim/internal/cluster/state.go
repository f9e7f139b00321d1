package cluster

import (
	"bytes"
	"maps"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
	"ticketing/sim/property"
)

// CopyFrom makes c a clone of src, reusing the memory of c. Both must have the same adapter, whose clients implement
// adapter.Cloner. The clone shares the source of src until SetSource. It keeps its own step count, hash, probes,
// listeners and trace function.
func (c *Cluster) CopyFrom(src *Cluster) {
	e := &c.env
	from := &src.env
	e.p = from.p
	e.names = from.names
	e.keyIndex = from.keyIndex
	e.ending = from.ending
	e.firstSlot = from.firstSlot
	e.src = from.src
	e.healthy = from.healthy
	e.opsLeft = from.opsLeft
	e.budgets = from.budgets
	e.quiescentBy = from.quiescentBy
	e.incarnations = from.incarnations
	e.owners = state.Clear(e.owners)
	maps.Copy(e.owners, from.owners)
	e.dialect = from.dialect
	e.requests = append(e.requests[:0], from.requests...)
	e.queue.CopyFrom(&from.queue)

	c.net.CopyFrom(&src.net)
	c.servers.copyFrom(&src.servers)
	c.clients.copyFrom(&src.clients)
	c.workload.copyFrom(&src.workload)
	c.nemesis.nemesisState = src.nemesis.nemesisState
	e.log.checker.CopyFrom(from.log.checker)
}

// CopyTo is clone.CopyFrom(c) with a check that the clients copy themselves correctly. If a client panics or its copy
// has another state encoding, CopyTo ends the run of c with a failure and returns false.
func (c *Cluster) CopyTo(clone *Cluster) (ok bool) {
	defer c.recoverClient()
	encodings := make([][]byte, len(c.clients.all))
	clone.Guard(func() {
		clone.CopyFrom(c)
		for i := range encodings {
			encodings[i] = clone.clients.appendProcess(i, nil)
		}
	})
	if f := clone.env.ending.fatal; f != nil {
		panic(halt{f}) // This moves the failure to c, whose run is the one that gets reported.
	}

	for i, got := range encodings {
		if !bytes.Equal(got, c.clients.appendProcess(i, nil)) {
			abandon(adapter.PropertyDeterminism, "",
				"the copy of client %d has another state encoding than the original", i)
		}
	}
	return true
}

// Guard calls f, which may copy or encode c. As in Step, a panic of a client ends the run of c with a failure.
func (c *Cluster) Guard(f func()) {
	defer c.recoverClient()
	f()
}

// ScopeStepsMax is the number of steps after which a run of a scope (see [Params.IsScope]) counts as endless. The
// longest runs that do end have about a hundred steps.
const ScopeStepsMax = 2048

// CheckLivelock ends the run of a scope with a failure if it has returned to an earlier state, or has taken
// ScopeStepsMax steps. The map seen has the encodings of the earlier states, each with its step, and CheckLivelock adds
// the current one. It does nothing if a client has halted the run, or if the clients cannot encode their state.
func (c *Cluster) CheckLivelock(seen map[string]int64) {
	if c.Halted() {
		return
	}
	if _, ok := c.Client(0).(adapter.Cloner); !ok {
		return
	}
	defer c.recoverClient()
	encoding := string(c.AppendState(nil))
	if step, ok := seen[encoding]; ok {
		abandon(property.Livelock, "",
			"the state is the same as after step %d, so the steps since can repeat for ever", step)
	}
	if c.Steps() >= ScopeStepsMax {
		abandon(property.Livelock, "", "the run is still going after %d steps", ScopeStepsMax)
	}
	seen[encoding] = c.Steps()
}

// TakeLog lets the clone c continue the run of from: it takes over the step count, hash, listeners and trace function.
func (c *Cluster) TakeLog(from *Cluster) {
	l := &c.env.log
	old := &from.env.log
	l.step = old.step
	l.hash = old.hash
	l.listeners = old.listeners
	l.trace = old.trace

	old.listeners = nil
	old.trace = nil
}

// AppendState appends the canonical encoding of the state to dst. Clusters of one scope that have equal encodings
// behave identically from then on, given equal draws.
func (c *Cluster) AppendState(dst []byte) []byte {
	e := encoder{Encoder: state.Encoder{Dst: dst}, now: c.Now()}
	e.Bool(c.env.healthy)
	e.Uint(uint64(c.env.opsLeft))
	for f, budget := range &c.env.p.Budgets {
		if budget > 0 { // An unlimited fault has no count that could change.
			e.Uint(uint64(c.env.budgets[f]))
		}
	}
	e.Dst = c.env.queue.AppendState(e.Dst)
	e.Dst = c.net.AppendState(e.now, e.Dst)
	c.servers.encode(&e)
	c.nemesis.encode(&e)
	c.clients.encode(&e)
	c.workload.encode(&e)

	var readings [trace.MaxClients]clock.Time
	for i := range c.clients.all {
		readings[i] = c.clients.local(i)
	}
	return c.env.log.checker.AppendState(e.now, readings, e.Dst)
}

// CanonicalConn tells an observer, whose state is encoded together with that of c, how AppendState names a connection
// of a client. number is its place by age among the client's connections, from 1. offset is where in the client's byte
// stream the requests of its write in flight begin. Both are 0 if the connection has ended.
func (c *Cluster) CanonicalConn(client int16, id trace.ConnID) (number, offset uint64) {
	k := c.clients.connOf(int(client), id)
	if k == nil {
		return 0, 0
	}
	return k.rank(c.clients.all[client].conns), k.outgoingOffset
}

// StartedOutOfOrder reports whether a caller has started before the caller with the next lower index, or the first
// caller of a client before that of the previous client. It is meant for scopes, where the model checker prunes such
// states (symmetry reduction).
//
// Callers that have not started are interchangeable, because nothing in a request depends on the caller's index. So
// every pruned run has an equivalent in which the two are swapped. The same holds for clients, because no scope has the
// jitter or the clock drift that would distinguish them.
func (c *Cluster) StartedOutOfOrder() bool {
	p := &c.env.p
	if c.env.enabled(fault.CloseAgain) {
		return false // Only caller 0 closes a client for the second time, so the callers are not interchangeable.
	}
	started := func(client, k int) bool {
		v := c.workload.of(client, k)
		return v.state != thinking || int(v.left) != p.Rounds
	}

	for client := range p.Clients {
		if client > 0 && started(client, 0) && !started(client-1, 0) {
			return true
		}
		for k := 1; k < p.Callers; k++ {
			if started(client, k) && !started(client, k-1) {
				return true
			}
		}
	}
	return false
}

// An encoder appends values to a canonical encoding. Times are encoded relative to now, so that two states that differ
// only in when they occur are equal.
type encoder struct {
	state.Encoder
	now clock.Time
}
