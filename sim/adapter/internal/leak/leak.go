// Package leak detects resource leaks in a running client. Its limits allow for normal resource use. Adapters supply
// the measurements, so the package is independent of any clock or runtime.
package leak

import (
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

const (
	// closeWithin is how long a socket may stay open after its connection ends before it counts as abandoned.
	closeWithin = 10 * trace.Second
	// socketsSpare is the number of abandoned sockets tolerated in any client, for example in a fixed-size pool.
	socketsSpare = 8
)

// Sockets tracks the sockets a client keeps open after their connections end. The zero value is ready to use.
type Sockets struct {
	dead []deadSocket // oldest first
}

type deadSocket struct {
	conn    trace.ConnID
	endedAt trace.Time
}

// Ended records that a connection ended, or its dial failed, while the client still held the socket. Calls must be made
// in chronological order.
func (s *Sockets) Ended(conn trace.ConnID, now trace.Time) {
	s.dead = append(s.dead, deadSocket{conn, now})
}

// Closed records that the client closed conn's socket, whether or not the connection had ended.
func (s *Sockets) Closed(conn trace.ConnID) {
	s.dead = slices.DeleteFunc(s.dead, func(d deadSocket) bool { return d.conn == conn })
}

// Check returns a violation of [adapter.PropertyLeak] if the client abandoned too many sockets, or nil otherwise. The
// calls argument is the peak number of concurrent calls, and addrs is the number of node addresses.
//
// To allow for connection pools, the socket limit grows with calls*addrs. A pool may keep that many connections, and
// may not notice that one is dead until it is reused.
func (s *Sockets) Check(now trace.Time, calls, addrs int) *trace.Failure {
	limit := socketsSpare + max(1, calls)*addrs
	if len(s.dead) <= limit || now-s.dead[limit].endedAt < closeWithin {
		return nil
	}
	note := fmt.Sprintf("the client still has open sockets for more than %d connections that ended at least %s "+
		"ago; the oldest is connection %d", limit, trace.Span(closeWithin), s.dead[0].conn)
	return &trace.Failure{Property: adapter.PropertyLeak, Site: "sockets", Notes: []string{note}}
}

// Growth tracks a client's use of a resource, such as goroutines, across idle periods. The zero value is ready to use.
//
// The first measurement sets the baseline, so only growth matters, not absolute usage. The single largest increase is
// also ignored, because a client may initialize something lazily at any point in a run.
type Growth struct {
	measured bool
	expected int // the next measurement counts as an increase if it exceeds this value
	sum      int // total of all increases
	largest  int // largest single increase
}

// Allow permits a legitimate increase of n in the next or any later measurement.
func (g *Growth) Allow(n int) { g.expected += n }

// Exempt prevents the next measurement from counting as an increase.
func (g *Growth) Exempt() { g.measured = false }

// Measure records the current usage and returns the total unexplained growth so far.
func (g *Growth) Measure(amount int) (unexplained int) {
	if rise := amount - g.expected; g.measured && rise > 0 {
		g.sum += rise
		g.largest = max(g.largest, rise)
	}
	g.measured = true
	g.expected = max(g.expected, amount)
	return g.sum - g.largest
}
