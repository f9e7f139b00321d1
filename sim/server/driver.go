package server

import (
	"ticketing/client/wire"
	"ticketing/sim/clock"
)

// Driver is what a service runs in. It gives numbers to keys and owners, carries bytes, observes, and decides what the
// protocol leaves open. Its methods must not call the service, except where they say so.
type Driver interface {
	// Resolve gets each request before it is executed. It returns the number of its key, and the owner of an
	// acquire. A negative number means that the service does not know the key: it answers E.
	Resolve(c int32, r *wire.Request) (key int32, owner Owner)
	// AppendKey and AppendOwner append the name that belongs to a number.
	AppendKey(dst []byte, key int32) []byte
	AppendOwner(dst []byte, o Owner) []byte

	// Decide makes a decision. A service that keeps all promises and meets no fault gets false.
	Decide(d Decision) bool
	// TokenGap returns how many tokens are left out before the next one.
	TokenGap() uint64
	// LeaseTime returns how long a grant lasts on the leader's clock: lease, for a service that keeps a-lease.
	// clock.Never means for ever.
	LeaseTime(token uint64, lease clock.Time) clock.Time

	// Observe gets each event. On EventProposed it may call CommitNext, and on EventUnfinished Propose.
	Observe(e *Event)
	// Reply sends the reply to a committed request, on a session that is open. It may call Close of the service.
	Reply(c int32, frame []byte)
	// Write sends any other frame. It may call Close of the service.
	Write(c int32, frame []byte)
	// Close closes the connection of a session, after what was written.
	Close(c int32)
}

// Decision is something that a service may do or not.
type Decision uint8

const (
	RefuseCredential Decision = iota // a good credential fails
	ExpireCredential                 // the credential of an open session is not valid any more (a-auth)
	HideLeader                       // a node that does not lead answers not_active and does not name the leader
	NoticeFirst                      // it sends L before M
	KeepSession                      // a session stays open when its node steps down
	CloseSilently                    // after a malformed line the node closes without E
	RejectOverload                   // a node that holds twice its bound of requests answers E instead of B
	AnswerBusy                       // the service is full: an acquire gets B
	TimeOutEarly                     // a wait ends before its time (breaks a-final)
	DenyHeldGrant                    // the release of a held grant gets N (breaks a-final)
	GrantHeldLock                    // a held lock is granted again (breaks a-lease)
	MisrouteReply                    // a reply whose connection has ended goes to another one (no correct service)
)

// Event is something that happened. It is only valid during the call of Observe.
type Event struct {
	Kind     EventKind
	Op       wire.Op // EventDenied: OpTimedOut or OpBusy
	Released bool    // EventFreed: by a release; otherwise the lease ended
	Node     int16
	Conn     int32
	Key      int32
	Lease    uint32 // the lease that was granted, in milliseconds
	Owner    Owner
	Token    uint64
	Data     []byte
}

// EventKind says what happened.
type EventKind uint8

// The events. Beside each: the fields that it sets.
const (
	EventHello       EventKind = iota // Conn, Node: its H was accepted
	EventRefused                      // Conn, Node: its H was refused
	EventMalformed                    // Conn, Node, Data: what arrived is no frame
	EventProposed                     // Node: it holds one more proposal
	EventQueued                       // Node, Key, Owner
	EventGranted                      // Node, Key, Owner, Lease, Token
	EventDenied                       // Node, Key, Owner, Op: the acquire is never granted
	EventFreed                        // Node, Key, Token, Released: the grant ended
	EventNotFound                     // Node, Key, Token: a release found no such grant
	EventDropped                      // Conn, Key, Owner: a queued acquire ended with its connection
	EventLost                         // Key, Owner: a new leader does not know a queued acquire
	EventUnanswered                   // Conn, Node: the connection of a reply has ended
	EventSteppedDown                  // Node: it learned that it does not lead
	EventUnfinished                   // Conn, Node, Data: a session ended in the middle of this line
	EventClosed                       // Conn, Node: a session has ended
)

// emit passes an event to the driver. All events use one place, so that none is allocated.
func (s *Server) emit(e Event) {
	s.event = e
	s.Driver.Observe(&s.event)
}
