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

// CopyFrom makes c a clone of src, reusing c's memory. Both clusters must use the same adapter, and its clients must
// implement adapter.Cloner. The clone shares src's random source until SetSource is called, but keeps its own step
// count, hash, probes, listeners and trace function.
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

// CopyTo is like clone.CopyFrom(c) but also verifies that the clients copy themselves correctly. If a client panics, or
// a copy's encoded state differs from the original's, CopyTo records a failure in c and returns false.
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
		panic(halt{f}) // Transfer the failure to c, because the clone's run is not reported.
	}

	for i, got := range encodings {
		if !bytes.Equal(got, c.clients.appendProcess(i, nil)) {
			abandon(adapter.PropertyDeterminism, "",
				"the copy of client %d encodes its state differently from the original", i)
		}
	}
	return true
}

// Guard calls f, which may copy or encode c. As in Step, a client panic is recovered and fails the run.
func (c *Cluster) Guard(f func()) {
	defer c.recoverClient()
	f()
}

// ScopeStepsMax is the number of steps after which a model checker run (see [Params.IsScope]) is considered
// nonterminating. The longest terminating runs take about a hundred steps.
const ScopeStepsMax = 2048

// CheckLivelock records a failure if a model checker run revisits a state or reaches ScopeStepsMax steps. It does
// nothing if the run has halted or the clients cannot encode their state.
//
// CheckLivelock adds the current state to seen, which maps encoded states to step numbers.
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
			"the state is the same as after step %d, so the steps in between can repeat forever", step)
	}
	if c.Steps() >= ScopeStepsMax {
		abandon(property.Livelock, "", "the run is still going after %d steps", ScopeStepsMax)
	}
	seen[encoding] = c.Steps()
}

// TakeLog moves the step count, hash, listeners and trace function from another cluster to c. This allows a clone to
// continue the original's run.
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

// AppendState appends the canonical encoding of c's state to dst. If two clusters in the same model checker scope have
// equal encodings, they will behave identically given the same random choices.
func (c *Cluster) AppendState(dst []byte) []byte {
	e := encoder{Dst: dst, now: c.Now()}
	e.Bool(c.env.healthy)
	e.Uint(uint64(c.env.opsLeft))
	for f, budget := range &c.env.p.Budgets {
		if budget > 0 { // Unlimited faults have no counter to encode.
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

// CanonicalConn returns a connection's canonical number and base offset, or 0, 0 if the connection has ended. Each
// client's connections are numbered from 1, oldest first. The base offset is the stream position of the first request
// being written.
//
// AppendState omits raw connection IDs and stream offsets. Observers use CanonicalConn to keep their own encodings
// consistent with AppendState.
func (c *Cluster) CanonicalConn(client int16, id trace.ConnID) (number, offset uint64) {
	k := c.clients.connOf(int(client), id)
	if k == nil {
		return 0, 0
	}
	return k.rank(c.clients.all[client].conns), k.outgoingOffset
}

// StartedOutOfOrder reports whether a caller or client has started before one with a lower index. The model checker
// skips such states as a form of symmetry reduction. (A client starts when its first caller does.)
//
// Skipping these states is safe because callers are interchangeable until they start: a run in which caller 1 goes
// first mirrors a run in which caller 0 does. Clients are interchangeable too, because in a scope they have the
// same jitter and no clock drift.
func (c *Cluster) StartedOutOfOrder() bool {
	p := &c.env.p
	if c.env.enabled(fault.CloseAgain) {
		return false // Only caller 0 calls Close a second time, so the callers are not interchangeable.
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

// An encoder builds a canonical state encoding. Times are encoded relative to now, so states that differ only by a time
// shift encode identically.
type encoder struct {
	state.Encoder
	now clock.Time
}
