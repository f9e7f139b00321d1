// Package invariant checks invariants over the trace of a simulation. Unlike the linearizability checker, it sees what
// really happened: the bytes that the transport accepted, the replies that the client read, and the server's commits.
//
// It checks that
//
//   - the server satisfies the protocol's assumptions (a violation is never the client's fault);
//   - every outcome that a caller gets agrees with the bytes, replies and commits;
//   - a client finds the leader once the faults have stopped;
//   - a new client's first acquire gets a free lock, even if it dials followers and silent nodes first;
//   - a closed client sets no timer.
//
// The invariants are independent of the reference model, so they can catch a bug that both model and client have.
package invariant

import (
	"encoding/binary"
	"fmt"

	"ticketing/model/trace"
)

// Config describes the cluster that a trace comes from.
type Config struct {
	Nodes      int        // number of server nodes, at most trace.MaxNodes
	Clients    int        // number of clients, at most trace.MaxClients
	Callers    int        // number of callers per client
	Keys       int        // number of lock keys
	QueueMax   int        // maximum number of waiters per key
	FirstToken uint64     // every granted token is greater than this
	DriftPPM   int64      // maximum drift of a node's clock, in parts per million
	TimerLag   trace.Time // maximum lateness of a node's timer

	// FirstCall promises a stable leader, a free lock, default client options, and no fault except a minority of silent
	// nodes. The first acquire must then be granted.
	FirstCall bool
	// WrongSecret says that the last client can never authenticate, and so cannot find the leader.
	WrongSecret bool

	Traits trace.Traits // what the clients declare about themselves
	Skip   Set          // invariants whose violations are not reported
}

// A Monitor checks invariants event by event. Its state is part of the cluster's, so the model checker copies and
// fingerprints it.
type Monitor interface {
	// Reset prepares the monitor for a new trace.
	Reset(c Config)
	// Wants reports whether the monitor observes events of this kind. The result never changes.
	Wants(kind trace.Kind) bool
	// Observe checks the next event of a wanted kind. The event is valid only during the call.
	Observe(e *trace.Event)
	// Failure returns the first violation, or nil.
	Failure() *trace.Failure
	// CopyFrom makes the monitor equal to src, which has the same concrete type. It reuses the receiver's memory.
	CopyFrom(src Monitor)
	// AppendState appends a canonical encoding of the state, with times relative to now. Monitors with equal encodings
	// reach the same verdict on all further events.
	AppendState(now trace.Time, dst []byte) []byte
}

// All returns new monitors for all invariants. The server's monitor is first, so that a broken assumption is reported
// instead of its consequences.
func All() []Monitor {
	return []Monitor{&serverMonitor{}, &outcomeMonitor{}, &leaderMonitor{}, &firstCallMonitor{}, &closeMonitor{}}
}

// firstFailure is embedded in every monitor and keeps its first violation.
type firstFailure struct{ failure *trace.Failure }

func (f *firstFailure) Failure() *trace.Failure { return f.failure }

// fail records that e violates a property. related is the kind of the earlier event that e contradicts, and the
// formatted text explains the contradiction.
func (f *firstFailure) fail(e *trace.Event, property string, related trace.Kind, format string, args ...any) {
	if f.failure != nil {
		return
	}
	f.failure = &trace.Failure{
		Property: property,
		Rule:     ruleOf(property),
		At:       e.At,
		Step:     e.Step,
		Event:    e.Clone(),
		Related:  related,
		Notes:    []string{fmt.Sprintf(format, args...)},
	}
}

// appendFlags packs up to eight flags into a byte.
func appendFlags(dst []byte, flags ...bool) []byte {
	b := byte(0)
	for i, on := range flags {
		if on {
			b |= 1 << i
		}
	}
	return append(dst, b)
}

// appendUints appends each value as a varint.
func appendUints(dst []byte, values ...uint64) []byte {
	for _, v := range values {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

// until returns the time from now to at, or 0 if at has passed.
func until(at, now trace.Time) uint64 { return uint64(max(0, at-now)) }
