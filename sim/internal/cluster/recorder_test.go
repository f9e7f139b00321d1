package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A lane release may get N because of an earlier try whose write has not been reported yet (rule resent-n).
func TestRecorderCountsUnreportedTry(t *testing.T) {
	var r Recorder
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 2, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.ReplyRead, Conn: 2, Frame: wire.OpNotFound, Token: 7})

	require.Len(t, r.History().Ops, 1)
	require.EqualValues(t, 2, r.History().Ops[0].Tries)
}
