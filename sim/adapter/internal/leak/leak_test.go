package leak

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
)

func TestSockets(t *testing.T) {
	var s Sockets
	const calls, addrs = 2, 3
	for conn := range trace.ConnID(socketsSpare + calls*addrs) {
		s.Ended(conn, 0)
	}
	require.Nil(t, s.Check(1000*closeWithin, calls, addrs), "a pool may have that many")

	s.Ended(100, trace.Second)
	require.Nil(t, s.Check(closeWithin, calls, addrs), "the client still has time to close the last")
	require.NotNil(t, s.Check(trace.Second+closeWithin, calls, addrs))
	s.Closed(3)
	require.Nil(t, s.Check(trace.Second+closeWithin, calls, addrs))
}

func TestGrowth(t *testing.T) {
	unexplained := func(before func(*Growth), amounts ...int) (n int) {
		var g Growth
		for _, amount := range amounts {
			before(&g)
			n = g.Measure(amount)
		}
		return n
	}
	nothing := func(*Growth) {}

	require.Equal(t, 20, unexplained(nothing, 100, 110, 120, 140), "a steady rise")
	require.Zero(t, unexplained(nothing, 100, 100, 900, 900), "something is set up on first use")
	require.Zero(t, unexplained(nothing, 100, 10, 100, 10, 100), "an amount returns to an earlier level")
	require.Zero(t, unexplained(func(g *Growth) { g.Allow(10) }, 100, 100, 120, 120, 140), "a table doubles")
	require.Zero(t, unexplained((*Growth).Exempt, 100, 110, 120, 140))
}
