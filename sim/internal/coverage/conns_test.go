package coverage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
)

func TestFaultsAreCountedPerConnection(t *testing.T) {
	var c connections
	var counts probe.Counts
	for _, e := range []trace.Event{
		{Kind: trace.ConnOpened, Conn: 1},
		{Kind: trace.ConnOpened, Conn: 2},
		{Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 1},
		{Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 2},
		{Kind: trace.FrameWritten, Conn: 2, Frame: wire.OpRelease, Token: 3},
		{Kind: trace.ReplyRead, Conn: 2, Frame: wire.OpReleased, Token: 3},
		{Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpReleased, Token: 2}, // reordered
		{Kind: trace.ConnClosed, Conn: 1},
		{Kind: trace.WriteEnded, Conn: 1, Failed: true},
		{Kind: trace.WriteEnded, Conn: 2, Failed: true}, // failed
		{Kind: trace.ConnEnded, Conn: 1},
		{Kind: trace.ConnEnded, Conn: 2}, // lost
		{Kind: trace.ConnEnded, Conn: 3},
	} {
		c.observe(&e, &counts)
	}
	for _, f := range []fault.Fault{fault.ReorderedReply, fault.FailedWrite, fault.LostConnection} {
		require.EqualValues(t, 1, counts.Hits(f.Probe()), f)
	}
	require.Empty(t, c.unanswered)
}
