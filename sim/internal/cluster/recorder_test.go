package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A lane release may get N because of an earlier try whose write has not been reported yet (rule resent-n).
func TestRecorderCountsUnreportedTry(t *testing.T) {
	var r Recorder
	r.Start(&trace.Header{})
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 2, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.ReplyRead, Conn: 2, Frame: wire.OpNotFound, Token: 7})

	require.Len(t, r.History().Ops, 1)
	require.EqualValues(t, 2, r.History().Ops[0].Tries)
}

func TestRecorderAssumesNoPolicy(t *testing.T) {
	events := map[string]trace.Event{
		"call":          {Kind: trace.ReleaseCalled},
		"write":         {Kind: trace.FrameWritten, Frame: wire.OpRelease},
		"unsent":        {Kind: trace.FrameUnsent, Frame: wire.OpRelease},
		"A":             {Kind: trace.ReplyRead, Frame: wire.OpGranted},
		"R":             {Kind: trace.ReplyRead, Frame: wire.OpReleased},
		"released":      {Kind: trace.OutcomeReached, Outcome: trace.Released},
		"not-sent":      {Kind: trace.OutcomeReached, Outcome: trace.NotSent},
		"indeterminate": {Kind: trace.OutcomeReached, Outcome: trace.Indeterminate},
	}
	for script, want := range map[string]string{ // the outcome and tries of each operation
		"call write unsent write R released":  "released 1",
		"call write indeterminate unsent":     "indeterminate 1",
		"call indeterminate write R":          "not-sent 0, released 1",
		"call write R released call released": "released 1, not-sent 0",
		"write call write R released":         "indeterminate 1, released 1",
		"A A call write not-sent":             "indeterminate 1",
		// False claims stay in the history.
		"A call write not-sent": "not-sent 0",
		"call released":         "released 1",
	} {
		var r Recorder
		r.Start(&trace.Header{})
		for name := range strings.FieldsSeq(script) {
			e := events[name]
			r.Observe(&e)
		}
		r.Stop(0)

		var got []string
		for _, op := range r.History().Ops {
			got = append(got, fmt.Sprint(op.Outcome, op.Tries))
		}
		require.Equal(t, want, strings.Join(got, ", "), script)
	}
}
