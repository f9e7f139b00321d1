package cluster

import (
	"bytes"

	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/property"
)

// CopyFrom makes c a clone of src, reusing c's memory. Both clusters must use the same adapter, and its clients must
// implement adapter.Cloner. The clone shares src's random source until SetSource is called, but keeps its own step
// count, hash, probes, listeners and trace function.
func (c *Cluster) CopyFrom(src *Cluster) {
	c.ending = src.ending
	c.env.CopyFrom(&src.env)
	c.servers.CopyFrom(&src.servers)
	c.clients.CopyFrom(&src.clients)
	c.workload.CopyFrom(&src.workload)
	c.nemesis.CopyFrom(&src.nemesis)
}

// CopyTo is like clone.CopyFrom(c) but also verifies that the clients copy themselves correctly. If a client panics, or
// a copy's encoded state differs from the original's, CopyTo records a failure in c and returns false.
func (c *Cluster) CopyTo(clone *Cluster) (ok bool) {
	defer c.recoverClient()
	encodings := make([][]byte, c.Params().Clients)
	clone.Guard(func() {
		clone.CopyFrom(c)
		for i := range encodings {
			encodings[i] = clone.clients.AppendProcess(i, nil)
		}
	})
	if f := clone.ending.fatal; f != nil {
		clients.Halt(f) // Transfer the failure to c, because the clone's run is not reported.
	}

	for i, got := range encodings {
		if !bytes.Equal(got, c.clients.AppendProcess(i, nil)) {
			clients.Abandon(adapter.PropertyDeterminism, "",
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

// ScopeStepsMax is the number of steps after which a model checker run (see [config.Params.IsScope]) is considered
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
		clients.Abandon(property.Livelock, "",
			"the state is the same as after step %d, so the steps in between can repeat forever", step)
	}
	if c.Steps() >= ScopeStepsMax {
		clients.Abandon(property.Livelock, "", "the run is still going after %d steps", ScopeStepsMax)
	}
	seen[encoding] = c.Steps()
}

// TakeLog moves the step count, hash, listeners and trace function from another cluster to c. This allows a clone to
// continue the original's run.
func (c *Cluster) TakeLog(from *Cluster) { c.env.TakeLog(&from.env) }

// AppendState appends the canonical encoding of c's state to dst. If two clusters in the same model checker scope have
// equal encodings, they will behave identically given the same random choices. Times are encoded relative to now, so
// states that differ only by a time shift encode identically.
func (c *Cluster) AppendState(dst []byte) []byte {
	e := state.Encoder{Dst: dst}
	c.env.Encode(&e)
	c.servers.Encode(&e)
	c.nemesis.Encode(&e)
	c.clients.Encode(&e)
	c.workload.Encode(&e)

	var readings [trace.MaxClients]clock.Time
	for i := range c.Params().Clients {
		readings[i] = c.clients.Local(i)
	}
	return c.env.Checker().AppendState(c.Now(), readings, e.Dst)
}

// CanonicalConn returns the number and base offset by which AppendState knows a connection; see
// [clients.Clients.CanonicalConn].
func (c *Cluster) CanonicalConn(client int16, id trace.ConnID) (number, offset uint64) {
	return c.clients.CanonicalConn(client, id)
}

// StartedOutOfOrder reports whether the model checker may skip this state, because it mirrors another one; see
// [workload.Workload.StartedOutOfOrder].
func (c *Cluster) StartedOutOfOrder() bool { return c.workload.StartedOutOfOrder() }
