package cluster

import (
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// Reset and CopyFrom preserve everything that the methods in this file set.

// Listen adds a listener. Call it before Reset.
func (c *Cluster) Listen(l env.Listener) { c.env.Listen(l) }

// SetTrace sets a function to be called for every event, after the invariant checker and the listeners have seen the
// event. Passing nil disables tracing.
func (c *Cluster) SetTrace(trace func(*trace.Event)) { c.env.SetTrace(trace) }

// TraceInFlight emits a BytesInFlight event for each connection and direction with undelivered bytes. Tracing must be
// enabled.
func (c *Cluster) TraceInFlight() { c.env.TraceInFlight() }

// SetOnStep sets a callback that runs at the start of every step. Passing nil removes it.
func (c *Cluster) SetOnStep(onStep func(step int64, at clock.Time)) { c.onStep = onStep }

// SetWatch sets a callback that learns when client code runs; see [clients.Clients.SetWatch].
func (c *Cluster) SetWatch(watch func(inClient bool)) { c.clients.SetWatch(watch) }

// SetProbes sets the coverage counters used by the cluster, its network and its clients. Passing nil disables counting.
func (c *Cluster) SetProbes(counts *probe.Counts) {
	c.env.Probes = counts
	c.env.Net.SetProbes(counts)
	c.clients.AttachProbes()
}

// KeepReads controls whether received bytes remain valid after a client's step; see [clients.Clients.KeepReads].
func (c *Cluster) KeepReads(keep bool) { c.clients.KeepReads(keep) }
