package network

// Host identifies a simulated machine. Hosts are numbered from 0 to Options.Hosts-1.
type Host uint8

// NoHost is returned by [Net.HostOf] for an event that the network handles itself.
const NoHost Host = 255

// Conn identifies a connection, from 0 to Options.Conns-1. The number is reused after both sides have closed.
type Conn int

// Side is one end of a connection.
type Side uint8

// The dialer initiates a connection, and the acceptor listens for it.
const (
	Dialer Side = iota
	Acceptor
)

func (s Side) other() Side { return 1 - s }

// EventKind is the type of an [Event].
type EventKind uint8

// The kinds of events.
const (
	EventNone     EventKind = iota // nothing happened that a host can observe
	EventOpened                    // the dial succeeded (dialer only)
	EventAccepted                  // a connection was accepted (acceptor only)
	EventReceived                  // at least one byte arrived in Data
	EventWrote                     // a write completed; see N and Failed (dialer only)
	EventClosed                    // the connection has ended for this side; see Failed
)

// An Event is a notification delivered to one side of a connection.
type Event struct {
	Kind   EventKind
	Side   Side
	Failed bool // the write ended with an error, the dial was refused, or the connection was reset
	Last   bool // the peer has closed, and Data holds the last bytes before EOF
	Conn   Conn
	N      int    // number of bytes the transport accepted from the write
	Offset uint64 // number of bytes received before Data
	Data   []byte // received bytes; valid until the next method call on the Net
}
