package recorder

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
)

// A lane release may get N because of an earlier try whose write has not been reported yet (rule resent-n).
func TestRecorderCountsUnreportedAttempt(t *testing.T) {
	var r Recorder
	r.Start(&trace.Header{})
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: 2, Frame: wire.OpRelease, Token: 7})
	r.Observe(&trace.Event{Kind: trace.ReplyRead, Conn: 2, Frame: wire.OpNotFound, Token: 7})

	require.Len(t, r.History().Ops, 1)
	require.EqualValues(t, 2, r.History().Ops[0].Attempts)
}

func TestRecorderAssumesNoPolicy(t *testing.T) {
	for script, want := range map[string]string{ // the outcome and tries of each operation
		"release write unsent write R released":     "released 1",
		"release write indeterminate unsent":        "indeterminate 1",
		"release indeterminate write R":             "indeterminate 1, released 1",
		"release write R released release released": "released 1, not-sent 0",
		"write release write R released":            "indeterminate 1, released 1",
		"A A release write not-sent":                "indeterminate 1",
		"write unsent write R":                      "released 1",
		"release write indeterminate write R":       "indeterminate 1, indeterminate 1",
		// False claims stay in the history.
		"A release write not-sent": "not-sent 0",
		"release released":         "released 1",
	} {
		var got []string
		for _, op := range record(t, script).Ops {
			got = append(got, fmt.Sprint(op.Outcome, op.Attempts))
		}
		require.Equal(t, want, strings.Join(got, ", "), script)
	}
}

// TestRecorderFollowsKeptWaiter checks that a late grant goes to the acquire that outlived its caller's deadline, and
// not to the next one with the same operation ID.
func TestRecorderFollowsKeptWaiter(t *testing.T) {
	var r Recorder
	r.Start(&trace.Header{Keys: []string{"a"}})
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1, Wait: 0, Lease: 1500},
		{Kind: trace.FrameWritten, Frame: wire.OpRelease, Key: trace.None, LeaderCheck: true},
		{Kind: trace.ReplyRead, Frame: wire.OpNotFound, Key: trace.None, LeaderCheck: true},
		{Kind: trace.FrameWritten, Op: 1, Frame: wire.OpAcquire, Owner: trace.Owner{N: 0}, Lease: 2000},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Indeterminate},
		{Kind: trace.AcquireCalled, Op: 1, Wait: 2001, Lease: 5000},
		{Kind: trace.FrameWritten, Op: 1, Frame: wire.OpAcquire, Owner: trace.Owner{N: 1}, Lease: 5000},
		{Kind: trace.ReplyRead, Frame: wire.OpGranted, Owner: trace.Owner{N: 0}, Token: 7},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.TimedOut},
	} {
		r.Observe(&e)
	}

	at := func(seq int64) model.Stamp { return model.Stamp{Seq: seq} }
	require.Equal(t, []model.Op{
		{
			Kind: model.Acquire, Outcome: model.Indeterminate, Call: at(1), Return: at(4),
			Wait: 1000, Lease: 2000, Token: 7,
		},
		{Kind: model.Acquire, Outcome: model.TimedOut, Call: at(3), Return: at(5), Wait: 3000},
	}, r.History().Ops)
}

func TestLateGrantReturnsWithItsFirstCopy(t *testing.T) {
	require.Equal(t, record(t, "acquire indeterminate A").Ops, record(t, "acquire indeterminate A A").Ops)
}

// A call that reports an expired lease counts as one attempt, whatever becomes of its unfinished writes.
func TestExpiredLeaseCountsOneAttempt(t *testing.T) {
	h := record(t, "release write write write N lease-expired unsent unsent")
	require.EqualValues(t, 1, h.Ops[0].Attempts)
}

func TestHistoryNamesEveryKey(t *testing.T) {
	var r Recorder
	r.Start(&trace.Header{Keys: make([]string, trace.MaxKeys)})
	require.Equal(t, "key2047", r.History().Keys[trace.MaxKeys-1])
}

// A oneConn is a Cluster whose client has a single connection.
type oneConn struct {
	now    clock.Time
	id     trace.ConnID
	offset uint64
}

func (c oneConn) Now() clock.Time { return c.now }

func (c oneConn) CanonicalConn(_ int16, id trace.ConnID) (number, offset uint64) {
	if id != c.id {
		return 0, 0
	}
	return 1, c.offset
}

func TestEncodingKnowsWhatTheClusterKnows(t *testing.T) {
	// encode returns the state of a recorder while a lane release is being written.
	encode := func(c oneConn, conn trace.ConnID, offset uint64) []byte {
		var r Recorder
		r.Start(&trace.Header{})
		r.Observe(&trace.Event{Kind: trace.FrameWritten, Conn: conn, Offset: offset, Frame: wire.OpRelease, Token: 7})
		return r.AppendState(c, nil)
	}

	want := encode(oneConn{id: 1, offset: 40}, 1, 40)
	require.Equal(t, want, encode(oneConn{id: 3, offset: 40}, 3, 40), "after more dials")
	require.Equal(t, want, encode(oneConn{id: 1, offset: 90}, 1, 90), "after more writes")
	require.NotEqual(t, want, encode(oneConn{id: 1, offset: 40}, 1, 50), "as a later frame of the write")
	require.NotEqual(t, want, encode(oneConn{id: 1, offset: 40, now: 1}, 1, 40), "at a later time")
}
