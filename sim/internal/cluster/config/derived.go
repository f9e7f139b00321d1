package config

import (
	"fmt"
	"math/bits"

	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
)

// MaxCallers is the maximum number of callers per client, enforced by Check. Like the size limits in package trace, it
// keeps tables small and ensures that indices fit in an event's fields.
const MaxCallers = 2048

// Check panics if a size in p is out of bounds.
func (p *Params) Check() {
	within := func(n, limit int) bool { return 1 <= n && n <= limit }
	ok := within(p.Nodes, trace.MaxNodes) &&
		within(p.Clients, trace.MaxClients) &&
		within(p.Callers, MaxCallers) && p.Crowd < MaxCallers &&
		within(len(p.Keys), trace.MaxKeys) &&
		p.Ops >= 0
	if !ok {
		panic(fmt.Sprintf("config: parameters out of bounds: %d nodes, %d clients, %d callers, %d keys, %d operations",
			p.Nodes, p.Clients, p.Callers, len(p.Keys), p.Ops))
	}
}

// IsScope reports whether p describes a scope: a configuration small enough for exhaustive model checking. In a scope,
// the cluster skips random choices that would only enlarge the state space. Faults can occur at any time rather than in
// bursts, and are limited only by Budgets and Nemesis.Budget.
func (p *Params) IsScope() bool { return p.Rounds > 0 }

// Header returns the run's trace header, leaving the Parameters field unset. The header's Keys slice aliases p.Keys.
func (p *Params) Header() trace.Header {
	return trace.Header{
		Nodes: p.Nodes, Clients: p.Clients, Callers: p.AllCallers(), Keys: p.Keys, DriftPPM: p.DriftPPM,
		Traits: p.Traits,
	}
}

// Per-client limits on what the recovery phase revisits.
const (
	FailedKeysMax = 4 // keys on which a call failed
	KeptMax       = 3 // grants that were not released
)

// AllCallers returns the number of callers per client, including spares for the recovery phase. We need spares for two
// reasons:
//
//   - Up to KeptMax callers stop early to keep a grant for the recovery phase, and must be replaced.
//   - During recovery, one caller holds a lock while p.Crowd or p.FreezeCalls others wait for it.
func (p *Params) AllCallers() int {
	if !p.Recovery {
		return p.Callers
	}
	return max(p.Callers+KeptMax, p.Crowd+1, p.FreezeCalls+1)
}

// RecoveryAttempts returns how many attempts a client gets to acquire a free lock in the recovery phase. A correct
// client may waste two attempts on each node: one on a connection that died silently, and one to learn that the node is
// not the leader. Four more are added as a safety margin.
func (p *Params) RecoveryAttempts() int {
	attempts := 4 + 2*p.Nodes
	if !p.SlowConnect {
		return attempts
	}

	// The client's dials may time out until it has doubled its dial timeout enough times. After each timeout it may
	// have to find the leader again, so allow a full set of attempts per doubling.
	doublings := bits.Len64(uint64(2 * p.Traits.SlowLeader / p.Traits.ShortestTimeout))
	return attempts * (1 + doublings)
}

// RecoveryAcquires returns the maximum number of acquires per client in the recovery phase.
func (p *Params) RecoveryAcquires() int {
	if !p.Recovery {
		return 0
	}
	return 2*p.RecoveryAttempts() + FailedKeysMax + 1 + p.Crowd + 1 + 1 + p.FreezeCalls
}

// Overrun returns how long a call can normally continue after its requested wait has elapsed, assuming a correct
// client. The result is measured on the client's clock and is the sum of:
//
//   - one timeout to connect and another to receive the reply;
//   - two seconds, because the wait is rounded up once when the call is made and again when the request is encoded;
//   - the time the client is allowed for reacting to an input (its slack).
func (p *Params) Overrun() clock.Time {
	return 2*p.Traits.LongestTimeout + 2*clock.Second + p.Traits.Slack
}
