package server

import (
	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
)

// A Host is the environment of a Server. It numbers keys, transports bytes, observes events, and makes the
// decisions that the protocol leaves open. Its methods must not call back into the Server, except where noted.
type Host interface {
	// Resolve is called for each message from a client, except keep-alives, before the server acts on it. It returns
	// the index of the message's key, or NoKey to make the server reply E to an acquire and N to a release. The result
	// is ignored for a digest and for the leader check. On wire 0.4, it is not called for a key set, and it may set
	// m.Owner to recognize the request in events and replies.
	Resolve(c int32, m *wire.Message) (key int32)
	// AppendKey appends the name of a key that Resolve returned.
	AppendKey(dst []byte, key int32) []byte

	// Decide reports whether the server should take the action d. Always returning false yields a correct, fault-free
	// server.
	Decide(d Decision) bool
	// TokenGap returns how many tokens to skip before the next grant.
	TokenGap() uint64
	// LeaseTime returns how long a grant really lasts on the leader's clock, or clock.Never. A correct server returns
	// lease (a-lease).
	LeaseTime(token uint64, lease clock.Time) clock.Time

	// Observe is called for each event. It may call CommitNext on EventProposed, and Propose on EventUnfinished.
	Observe(e *Event)
	// Reply sends the reply to a committed request on an open session; frame is the encoding of m. It may call
	// Server.Close. It must not retain m or frame.
	Reply(c int32, m *wire.Message, frame []byte)
	// Write is like Reply, for any other frame.
	Write(c int32, frame []byte)
	// Close closes a session's connection once its output has been flushed.
	Close(c int32)
}

// NoKey is the index of a key that names no lock, such as that of the leader check.
const NoKey = -1

// A Decision is an optional action of the server; see Host.Decide.
type Decision uint8

// The decisions. The last four are bugs; the protocol allows the others.
const (
	RefuseSecret   Decision = iota // reject a valid digest
	ExpireSecret                   // fail a request because the session's secret has expired (a-auth)
	HangUp                         // close a session instead of taking a request, other than a leader check
	HideLeader                     // as a follower, reply not_active instead of redirecting
	NoticeFirst                    // send L before the M of a redirect
	KeepSession                    // keep a session open when its node steps down (wire 0.3)
	KeepRedirected                 // keep a session open after sending M (wire 0.3)
	CloseSilently                  // close without sending E after a malformed frame; on wire 0.4, also in StepDown
	RejectOverload                 // reply E instead of B once a node has twice ProposalsMax proposals
	AnswerBusy                     // reply B to an acquire
	TimeOutEarly                   // reply T without waiting (violates a-final)
	DenyHeldGrant                  // reply N to the release of a held grant (violates a-final)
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

// The kinds of events, each with the fields that it sets.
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
	EventDropped                        // Conn, Key, Owner: a queued acquire ended with its connection
	EventLost                           // Key, Owner: a queued acquire was lost in a leader change
	EventUnanswered                     // Conn, Node: a reply's connection had already closed
	EventSteppedDown                    // Node: the node learned that it is no longer the leader
	EventUnfinished                     // Conn, Node, Data: a session ended in the middle of this request
	EventClosed                         // Conn, Node: a session has ended
)

// emit passes an event to the host. It reuses s.event to avoid an allocation.
func (s *Server) emit(e Event) {
	s.event = e
	s.Host.Observe(&s.event)
}
