package server

import (
	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
)

// A Host provides a Server's environment. It maps keys to indexes, transports bytes, observes events, and makes the
// decisions that the protocol leaves open. Its methods must not call back into the Server, except where noted.
type Host interface {
	// Resolve returns the index of m's key. The server calls it before handling each client message, except for
	// keep-alives. If Resolve returns NoKey, an acquire gets an error and a release gets a "not found" reply. The
	// result is ignored for digests and leader checks.
	//
	// Wire 0.4 requests have no owner, so Resolve may set m.Owner to let the host recognize the request in later events
	// and replies. Resolve is not called for key set requests.
	Resolve(c int32, m *wire.Message) (key int32)
	// AppendKey appends the lock name for an index returned by Resolve.
	AppendKey(dst []byte, key int32) []byte

	// Decide reports whether the server should take the action d. Always returning false yields a correct, fault-free
	// server.
	Decide(d Decision) bool
	// TokenGap returns how many tokens to skip before the next grant.
	TokenGap() uint64
	// LeaseTime returns how long a grant actually lasts on the leader's clock, or clock.Never if it never expires. To
	// simulate a correct server, return the requested lease unchanged (assumption a-lease).
	LeaseTime(token uint64, lease clock.Time) clock.Time

	// Observe is called for each event. It may call CommitNext on EventProposed, and Propose on EventUnfinished.
	Observe(e *Event)
	// Reply sends the reply to a committed request. Session c is open, and frame holds the encoding of m. Reply may
	// call Server.Close, but must not retain m or frame.
	Reply(c int32, m *wire.Message, frame []byte)
	// Write is like Reply, but for all other frames.
	Write(c int32, frame []byte)
	// Close closes a session's connection once its output has been flushed.
	Close(c int32)
}

// NoKey is the index for a key that does not name a lock, such as the leader check's key.
const NoKey = -1

// A Decision is an optional server action; see [Host.Decide].
type Decision uint8

// The protocol allows all of these decisions except the last four, which simulate server bugs.
const (
	RefuseSecret   Decision = iota // reject a valid digest
	ExpireSecret                   // fail a request because the session's secret has expired (a-auth)
	HangUp                         // close the session instead of handling a request (except leader checks)
	HideLeader                     // as a follower, reply not_active instead of redirecting
	NoticeFirst                    // send a leader notice before a redirect
	KeepSession                    // keep a session open when its node steps down (wire 0.3)
	KeepRedirected                 // keep a session open after a redirect (wire 0.3)
	CloseSilently                  // close with no error frame after malformed input or, on wire 0.4, in StepDown
	RejectOverload                 // send an error instead of busy once a node has 2*ProposalsMax proposals
	AnswerBusy                     // reject an acquire as busy
	TimeOutEarly                   // time out an acquire without waiting (violates a-final)
	DenyHeldGrant                  // reply not-found to the release of a held grant (violates a-final)
	GrantHeldLock                  // grant a lock that is already held (violates a-lease)
	MisrouteReply                  // send a reply on another connection if its own has closed
)

// An Event reports something that the server did. It is valid only during the call to Observe. Kind determines which
// fields are set.
type Event struct {
	Kind     EventKind
	Op       wire.Op // the reply to a denied acquire: OpTimedOut or OpBusy
	Released bool    // true if a release freed the lock, false if its lease expired
	Node     int16
	Conn     int32
	Key      int32
	Lease    uint32 // the lease that was granted, in milliseconds
	Owner    uint64
	Token    uint64
	Ends     clock.Time // when the lease or wait expires, on the leader's clock
	Data     []byte
}

// EventKind identifies the type of an Event.
type EventKind uint8

// Event kinds. Each comment starts with the fields that the event sets.
const (
	EventAuthenticated EventKind = iota // Conn, Node: the client authenticated
	EventRefused                        // Conn, Node: the digest was rejected
	EventMalformed                      // Conn, Node, Data (nil in the handshake): the input is not a valid frame
	EventProposed                       // Node: a request is waiting to be committed
	EventQueued                         // Node, Key, Owner, Ends: an acquire joined the queue
	EventGranted                        // Node, Key, Owner, Lease, Token, Ends: an acquire was granted
	EventRegranted                      // Node, Key, Owner, Token: the holder repeated its acquire
	EventDenied                         // Node, Key, Owner, Op: an acquire was denied
	EventFreed                          // Node, Key, Token, Released: the grant ended
	EventNotFound                       // Node, Key, Token: a release found no such grant
	EventLeaderChecked                  // Node: the leader committed a leader check
	EventDropped                        // Conn, Key, Owner: a queued acquire was dropped when its connection closed
	EventLost                           // Key, Owner: a queued acquire was lost in a leader change
	EventUnanswered                     // Conn, Node: a reply's connection had already closed
	EventSteppedDown                    // Node: the node learned that it is no longer the leader
	EventUnfinished                     // Conn, Node, Data: a session ended partway through the request in Data
	EventClosed                         // Conn, Node: a session ended
)

// emit passes an event to the host. It reuses s.event to avoid an allocation.
func (s *Server) emit(e Event) {
	s.event = e
	s.Host.Observe(&s.event)
}
