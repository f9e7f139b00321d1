package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

func TestHeadline(t *testing.T) {
	ends := func(caller int, o trace.Outcome) trace.Event {
		return trace.Event{Kind: trace.OutcomeReached, Op: trace.OpOf(caller, trace.PartAcquire), Outcome: o}
	}
	dials := func(node int16) trace.Event { return trace.Event{Kind: trace.DialStarted, Conn: 1, Node: node} }
	closes := func(r trace.Reason) trace.Event { return trace.Event{Kind: trace.ConnClosed, Conn: 1, Reason: r} }
	writes := func(frame wire.Op, wait uint32) trace.Event {
		return trace.Event{Kind: trace.FrameWritten, Conn: 1, Frame: frame, Wait: wait}
	}
	type effects = []trace.Event
	const call = "the acquire of caller 0 of client 0"
	busy, unknown := ends(0, trace.Busy), ends(0, trace.Indeterminate)

	for _, tc := range []struct {
		got, want effects
		headline  string
	}{
		{effects{busy}, effects{ends(0, trace.TimedOut)}, call + " ends as busy instead of timed-out"},
		{effects{busy}, effects{ends(1, trace.Busy)}, call + " ends instead of the acquire of caller 1 of client 0"},
		{effects{busy}, effects{closes(trace.ReasonUnmatched), unknown}, "B settles " + call + ", but is not for it"},
		{effects{busy}, nil, call + " ends as busy without a valid reply"},
		{
			effects{busy, ends(1, trace.Busy)}, effects{ends(1, trace.Busy), busy},
			call + " ends before the acquire of caller 1 of client 0 ends, instead of after",
		},
		{effects{writes(0, 0)}, nil, "the client sends a malformed line"},
		{nil, effects{busy}, "B does not settle " + call},
		{effects{busy, busy}, effects{busy}, reordered},
		{effects{ends(0, trace.NotSent)}, effects{unknown}, call + " ends as not-sent, although it may have been sent"},
		{effects{unknown}, nil, call + " ends as indeterminate instead of staying pending"},
		{nil, effects{unknown}, call + " stays pending instead of ending as indeterminate"},
		{effects{dials(1)}, effects{dials(2)}, "the client dials node 1 instead of node 2"},
		{effects{dials(1)}, nil, "the client dials node 1 too early"},
		{nil, effects{closes(trace.ReasonTorn)}, "the client keeps connection 1 open instead of closing it (torn)"},
		{effects{writes(wire.OpAcquire, 9)}, effects{writes(wire.OpAcquire, 8)},
			`the client sends "acquire a" with wait 9 ms instead of 8 ms`},
		{effects{writes(wire.OpDigest, 0)}, effects{writes(wire.OpAcquire, 0)},
			`the client sends "digest" instead of "acquire a"`},
		{nil, effects{writes(wire.OpAcquire, 0)}, `the client does not send "acquire a"`},
	} {
		d := divergence{got: tc.got, want: tc.want, reply: "B"}
		require.Equal(t, tc.headline, d.headline())
	}
}
