package cluster_test

import (
	"math"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// TestEveryKindHappens checks that every kind of event occurs, has a well-formed sentence and omits the secret
// (rule redact).
func TestEveryKindHappens(t *testing.T) {
	wrong := regexp.MustCompile(cluster.Secret + `|\w\(\d+\)|%!|none|(node|client|connection|caller) -|:  `)
	var kinds [trace.NumKinds]int
	textsMax := long.N(1000, math.MaxInt) // of each kind; checking a text takes much longer than simulating it
	c := cluster.New(core.Default)
	for i := range scenario.All {
		for seed := range uint64(24) {
			play(c, &scenario.All[i], seed, func(e *trace.Event) {
				kinds[e.Kind]++
				if e.Frame == wire.OpDigest || e.Kind == trace.WriteStarted {
					require.Empty(t, string(e.Word)+string(e.Data))
				}
				require.NotContains(t, string(e.Data), cluster.Secret)
				if kinds[e.Kind] > textsMax {
					return
				}
				if text := e.String(); text == "" || wrong.MatchString(text) {
					require.Failf(t, "a wrong text", "%q for %v", text, e.Kind)
				}
			})
		}
	}
	// Two kinds need a faulty client, one a client that cannot be closed, and one a run that is cut short.
	rare := []trace.Kind{trace.MalformedRead, trace.AcquireRegranted, trace.ClientStopped, trace.BytesInFlight}
	rare = append(rare, trace.ClientLogged, trace.ReadWhilePreempted) // The core has no log, and no threads.
	for kind, n := range kinds[trace.Nothing+1:] {
		if k := trace.Kind(kind + 1); !slices.Contains(rare, k) {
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
	c := cluster.New(core.Default)
	requests := 0
	replies := 0
	for seed := range uint64(300) {
		written := map[message]trace.Event{}
		sent := map[message]wire.Op{}
		play(c, &scenario.All[0], seed, func(e *trace.Event) {
			m := message{client: e.Client, incarnation: e.Incarnation, conn: uint64(e.Conn), offset: e.Offset}
			switch e.Kind {
			case trace.FrameWritten:
				written[m] = *e
			case trace.ReplyWritten:
				sent[m] = e.Frame
			case trace.RequestRead:
				requests++
				from, ok := written[m]
				require.True(t, ok, "%v", e)
				require.Equal(t, []any{from.Frame, from.Key, from.Owner}, []any{e.Frame, e.Key, e.Owner}, "%v", e)
			case trace.ReplyRead:
				if e.Frame != wire.OpNone {
					replies++
					require.Equal(t, sent[m], e.Frame, "%v", e)
				}
			}
		})
	}
	require.Greater(t, requests, 3000)
	require.Greater(t, replies, 3000)
}
