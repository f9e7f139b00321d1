// Package invariant judges simulated worlds by what really happened in them: which bytes the transport accepted, which
// replies the client read, and what the service committed. These are its audits (Monitor):
//
//   - Service checks what the protocol assumes of the service. A violation of it is never the client's fault.
//   - Outcomes compares what callers get with what happened.
//   - Reach checks that a client finds the leader once the faults have stopped.
//   - Closed checks that a closed client asks for no timer.
//
// Whether the client takes each step as the protocol demands is for sim/internal/reference to say. The audits are there because the
// client and its specification can share a mistake.
package invariant

import (
	"encoding/binary"
	"fmt"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// Property is something that holds in every world unless there is a bug.
type Property checker.Property

// AssumptionPrefix begins the IDs of the assumptions about the service, and of no other property.
const AssumptionPrefix = "a-"

const (
	TokenGrows = AssumptionPrefix + "token"
	LeaseEnds  = AssumptionPrefix + "lease"
	Final      = AssumptionPrefix + "final"
	LineWhole  = AssumptionPrefix + "line"

	SettledTwice     = "settled-twice"
	NeverSettled     = "never-settled"
	NotSentAfterByte = "not-sent-after-byte"
	ReplyIgnored     = "reply-ignored"
	NoSuchReply      = "no-such-reply"
	NotCommitted     = "granted-not-committed"
	DeniedAfterGrant = "denied-after-grant"
	OwnerSentAgain   = "owner-sent-again"
	LeaderNotFound   = "leader-not-found"
	TimerAfterClose  = "timer-after-close"
)

// audits are all audits, each with the properties that it judges. A violated assumption comes before everything that
// follows from it.
var audits = []struct {
	make       func() Monitor
	properties []Property
}{
	{func() Monitor { return &Server{} }, []Property{
		{TokenGrows, "Tokens only grow, over all keys, and none is committed twice.", []string{"a-token"},
			"The service granted a token twice, or a smaller one after a greater one."},
		{LeaseEnds, "Only the leader grants locks, and only free ones. Each is free again by a release, or with its " +
			"lease.", []string{"a-lease"},
			"The service granted a lock that was not free, or freed one too early or too late."},
		{Final, "T, B and N come from the leader, T not before the wait is over, and no later event contradicts them.",
			[]string{"a-final"},
			"The service took back an answer that was final."},
		{LineWhole, "A node executes a request only if its line was ended, and only once.", []string{"a-line"},
			"The service executed a request that it did not get, or executed it twice."},
	}},
	{func() Monitor { return &Outcomes{} }, []Property{
		{SettledTwice, "An operation gets one outcome, and only if it was called.",
			[]string{"one-release", "shut-down"},
			"A caller got two outcomes for one request, or one that it did not ask for."},
		{NeverSettled, "Every operation gets an outcome.", []string{"deadline", "ends-sent", "shut-down"},
			"A caller never got an outcome."},
		{NotSentAfterByte, "A request of which a byte was accepted never ends as NotSent.",
			[]string{"not-sent", "sent-per-frame", "no-resend"},
			"The client reported a request as not sent, but it was sent."},
		{ReplyIgnored, "A request whose reply was read ends as that reply says.",
			[]string{"values", "grant-wins", "register-first"},
			"The client read the reply to a request, and reported another outcome."},
		{NoSuchReply, "Granted, TimedOut, Busy, Released and NotFound need a reply that says so.",
			[]string{"match", "no-fifo", "wrong-key"},
			"The client reported an answer that the service never gave."},
		{NotCommitted, "Granted names a grant that the service committed for this acquire.", []string{"match"},
			"The client reported a lock that the service did not grant."},
		{DeniedAfterGrant, "An acquire that the service granted never ends as TimedOut or Busy.",
			[]string{"match", "busy"},
			"The client reported no lock, but the service had granted it."},
		{OwnerSentAgain, "An owner of which a byte was accepted is never sent again.", []string{"no-resend", "owners"},
			"The same acquire was sent twice."},
	}},
	{func() Monitor { return &Reach{} }, []Property{
		{LeaderNotFound, "Once the faults have stopped, a client finds the leader within a round of the addresses.",
			[]string{"one-hint", "proven", "pacing"},
			"The client does not find the leader."},
	}},
	{func() Monitor { return &Closed{} }, []Property{
		{TimerAfterClose, "A closed client asks for no timer.", []string{"shut-down"},
			"A closed client is still waiting for something."},
	}},
}

// Properties returns those that this package judges.
func Properties() (all []Property) {
	for _, a := range audits {
		all = append(all, a.properties...)
	}
	return all
}

// All makes one of each audit, for one world.
func All() (all []Monitor) {
	for _, a := range audits {
		all = append(all, a.make())
	}
	return all
}

// finding is the first contradiction that an audit found.
type finding struct{ failure *trace.Failure }

func (f *finding) Failure() *trace.Failure { return f.failure }

// fail keeps the first contradiction: the event that shows it, and the fact that it contradicts. shown is the kind of
// event that shows that fact, or, if the fact is that something is missing, the kind that asked for it.
func (f *finding) fail(e *trace.Event, property string, shown trace.Kind, format string, args ...any) {
	if f.failure == nil {
		f.failure = &trace.Failure{Property: property, At: e.At, Step: e.Step, Shown: shown,
			Evidence: []string{e.String(), fmt.Sprintf(format, args...)}}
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

// appendAhead encodes an instant by how far ahead it lies. Instants in the past are alike.
func appendAhead(dst []byte, at, now clock.Time) []byte {
	return binary.AppendUvarint(dst, uint64(max(0, at-now)))
}

// Monitor is a listener that knows when events contradict a property. It is part of the state of a world: cloned, encoded
// and reused with it.
type Monitor interface {
	Reset(c Config)
	Observe(e *trace.Event)
	// Wants reports whether it observes events of a kind. The answer never changes.
	Wants(kind trace.Kind) bool
	// Failure is the first contradiction, or nil.
	Failure() *trace.Failure
	// CopyFrom makes it equal to src, which has the same concrete type, reusing memory.
	CopyFrom(src Monitor)
	// AppendState appends the canonical encoding: equal encodings judge alike from here on.
	AppendState(now clock.Time, dst []byte) []byte
}

// Config describes the cluster that a trace comes from.
type Config struct {
	Nodes, Clients, Callers, Keys int
	QueueMax                      int
	FirstToken                    uint64
	DriftPPM                      int64
	TimerLag                      clock.Time
}
