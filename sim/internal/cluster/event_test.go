package cluster_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// TestEveryKindHappens checks that every kind of event occurs, has a well-formed sentence and omits the credential
// (rule redact).
func TestEveryKindHappens(t *testing.T) {
	wrong := regexp.MustCompile(cluster.Credential + `|\w\(\d+\)|%!|none|(node|client|connection|caller) -|:  `)
	var kinds [trace.NumKinds]int
	c := cluster.New(cores["machine"])
	for i := range scenario.All {
		for seed := range uint64(12) {
			play(c, &scenario.All[i], 12+seed, func(e *trace.Event) {
				kinds[e.Kind]++
				require.NotEmpty(t, e.String())
				require.NotContains(t, string(e.Data), cluster.Credential)
				if text := e.String(); wrong.MatchString(text) {
					require.Fail(t, text)
				}
			})
		}
	}
	for kind, n := range kinds[trace.Nothing+1:] {
		if k := trace.Kind(kind + 1); k != trace.MalformedRead { // a correct client sends nothing malformed
			require.Positive(t, n, "kind %d never happens", k)
		}
	}
}

// TestMessagesCanBeFollowed checks that connection and offset identify a frame at both its writer and its reader.
func TestMessagesCanBeFollowed(t *testing.T) {
	type message struct {
		client      int16
		incarnation uint8
		conn        uint64
		offset      uint64
	}
	c := cluster.New(cores["machine"])
	requests := 0
	replies := 0
	for seed := range uint64(300) {
		written := map[message]trace.Event{}
		sent := map[message]string{}
		play(c, &scenario.All[0], seed, func(e *trace.Event) {
			m := message{client: e.Client, incarnation: e.Incarnation, conn: uint64(e.Conn), offset: e.Offset}
			switch e.Kind {
			case trace.FrameWritten:
				written[m] = *e
			case trace.BytesWritten:
				sent[m] = string(e.Data)
			case trace.RequestRead:
				requests++
				from, ok := written[m]
				require.True(t, ok, "%v", e)
				require.Equal(t, []any{from.Frame, from.Key, from.Owner}, []any{e.Frame, e.Key, e.Owner}, "%v", e)
			case trace.ReplyRead:
				if data, ok := sent[m]; ok && e.Frame != 0 {
					replies++
					require.Equal(t, data[0], e.Frame, "%v", e)
				}
			}
		})
	}
	require.Greater(t, requests, 3000)
	require.Greater(t, replies, 3000)
}

// TestEnumerationsMatchCore justifies the numeric conversions from package demux to package trace.
func TestEnumerationsMatchCore(t *testing.T) {
	for o := range demux.Closed + 1 {
		require.Equal(t, o.String(), trace.Outcome(o).String())
	}
	for c := range demux.CauseClosed + 1 {
		require.Equal(t, c.String(), trace.Cause(c).String())
	}
	for r := range demux.ReasonLost + 1 {
		require.Equal(t, r.String(), trace.Reason(r).String())
	}
}
