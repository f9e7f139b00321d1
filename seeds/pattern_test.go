package seeds_test

import (
	"math"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An event holds the fields of a [trace.Event] that goals refer to. It also serves as a pattern, in which a zero
// field matches any value.
type event struct {
	kind    trace.Kind
	step    int64
	at      trace.Time // in a pattern, the earliest time
	conn    trace.ConnID
	op      trace.OpID
	frame   wire.Op
	token   uint64
	outcome trace.Outcome
	cause   trace.Cause
	reason  string
	expired bool // a lease has expired
}

// lane is the op of a release that belongs to no caller.
const lane trace.OpID = math.MaxUint64

func (p event) matches(e event) bool {
	return is(p.kind, e.kind) && is(p.step, e.step) && p.at <= e.at && is(p.conn, e.conn) && is(p.op, e.op) &&
		is(p.frame, e.frame) && is(p.token, e.token) && is(p.outcome, e.outcome) && is(p.cause, e.cause) &&
		is(p.reason, e.reason) && is(p.expired, e.expired)
}

func is[T comparable](pattern, value T) bool {
	var zero T
	return pattern == zero || pattern == value
}

// events is a full or partial trace.
type events []event

// add appends e if it concerns the first incarnation of client 0 and is not part of a leader check.
func (t *events) add(e *trace.Event) {
	if e.LeaderCheck || e.Client > 0 || e.Incarnation > 0 {
		return
	}
	op := e.Op
	if op == 0 && e.Frame == wire.OpRelease {
		op = lane
	}
	*t = append(*t, event{
		kind: e.Kind, step: e.Step, at: e.At, conn: e.Conn, op: op, frame: e.Frame, token: e.Token, outcome: e.Outcome,
		cause: e.Cause, reason: e.Reason, expired: e.Kind == trace.LockFreed && !e.Released,
	})
}

// has reports whether t has a match for each of the patterns, in order.
func (t events) has(patterns ...event) bool {
	for _, p := range patterns {
		i := slices.IndexFunc(t, p.matches)
		if i < 0 {
			return false
		}
		t = t[i+1:]
	}
	return true
}

// through returns t up to and including the first match of p, or nothing if there is none.
func (t events) through(p event) events { return t[:slices.IndexFunc(t, p.matches)+1] }

// some reports whether f holds for any match of p and the events after it.
func (t events) some(p event, f func(e event, rest events) bool) bool {
	for i, e := range t {
		if p.matches(e) && f(e, t[i+1:]) {
			return true
		}
	}
	return false
}
