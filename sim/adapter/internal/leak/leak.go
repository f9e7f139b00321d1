// Package leak tells the leaks of a running client from what a correct client may keep. It depends on no clock and no
// runtime: the adapters supply the measurements.
package leak

import (
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

const (
	// closeWithin is how long after the end of its connection a socket counts as left behind.
	closeWithin = 10 * trace.Second
	// socketsSpare is how many of those any client may have, for example in the slots of a pool of fixed size.
	socketsSpare = 8
)

// Sockets tracks the sockets that a client has not closed although their connections have ended. The zero value has
// none.
type Sockets struct {
	dead []deadSocket // oldest first
}

type deadSocket struct {
	conn    trace.ConnID
	endedAt trace.Time
}

// Ended notes that a connection has ended, or that its dial has failed, while the client has its socket. now must not
// be less than in an earlier call.
func (s *Sockets) Ended(conn trace.ConnID, now trace.Time) {
	s.dead = append(s.dead, deadSocket{conn, now})
}

// Closed notes that the client has closed the socket of a connection, which need not have ended.
func (s *Sockets) Closed(conn trace.ConnID) {
	s.dead = slices.DeleteFunc(s.dead, func(d deadSocket) bool { return d.conn == conn })
}

// Check returns a violation of [adapter.PropertyLeak] if too many sockets are left behind, and otherwise nil. calls is
// the most calls that the client has had at once, and addrs the number of its addresses. A client with a pool may have
// a connection for each pair of those, and notice that one has ended only when it needs it again.
func (s *Sockets) Check(now trace.Time, calls, addrs int) *trace.Failure {
	limit := socketsSpare + max(1, calls)*addrs
	if len(s.dead) <= limit || now-s.dead[limit].endedAt < closeWithin {
		return nil
	}
	note := fmt.Sprintf("the client has not closed the sockets of more than %d connections that ended at least %s "+
		"ago; the first is connection %d", limit, trace.Span(closeWithin), s.dead[0].conn)
	return &trace.Failure{Property: adapter.PropertyLeak, Site: "sockets", Notes: []string{note}}
}

// Growth follows the amount of something that a client holds, such as goroutines, from one rest to the next.
// The zero value has no measurement.
//
// The first measurement is only the baseline, so it does not matter how much a client needs. Nor does the largest rise
// count, because a client may set something up on first use, however late that is.
type Growth struct {
	measured bool
	expected int // the most that the next measurement can be without a rise
	sum      int // of all rises
	largest  int // the largest of them
}

// Allow lets the amount grow by n for a good reason, now or later.
func (g *Growth) Allow(n int) { g.expected += n }

// Excuse keeps the next measurement from counting as a rise.
func (g *Growth) Excuse() { g.measured = false }

// Measure records an amount, and returns the growth so far that nothing explains.
func (g *Growth) Measure(amount int) (unexplained int) {
	if rise := amount - g.expected; g.measured && rise > 0 {
		g.sum += rise
		g.largest = max(g.largest, rise)
	}
	g.measured = true
	g.expected = max(g.expected, amount)
	return g.sum - g.largest
}
