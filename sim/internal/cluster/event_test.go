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
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

// TestEveryKindHappens checks that every kind of event occurs, has a well-formed sentence and omits the secret
// (rule redact).
func TestEveryKindHappens(t *testing.T) {
	wrong := regexp.MustCompile(config.Secret + `|\w\(\d+\)|%!|none|(node|client|connection|caller) -|:  `)
	var kinds [trace.NumKinds]int
	textsMax := long.N(300, math.MaxInt) // of each kind; checking a text takes much longer than simulating it
	c := cluster.New(core.Default)

	// These kinds require a faulty client (the first two), a client without Close, or a run that is cut short.
	rare := []trace.Kind{trace.MalformedRead, trace.AcquireRegranted, trace.ClientStopped, trace.BytesInFlight}
	rare = append(rare, trace.ClientLogged, trace.ReadWhilePreempted, trace.InputBlocked) // no log or threads
	var missing []trace.Kind
	defer func() { t.Log("missing:", missing) }()

	seedtest.Find(t, 500, "completes the set of event kinds", func(seed uint64) bool {
		for i := range scenario.All {
			play(c, &scenario.All[i], seed, func(e *trace.Event) {
				kinds[e.Kind]++
				if e.Frame == wire.OpDigest || e.Kind == trace.WriteStarted {
					require.Empty(t, string(e.Word)+string(e.Data))
				}
				if len(e.Data) > 0 {
					require.NotContains(t, string(e.Data), config.Secret)
				}
				if kinds[e.Kind] > textsMax {
					return
				}
				if text := e.String(); text == "" || wrong.MatchString(text) {
					require.Failf(t, "a wrong text", "%q for %v", text, e.Kind)
				}
			})
		}

		missing = nil
		for k := trace.Nothing + 1; int(k) < len(kinds); k++ {
			if kinds[k] == 0 && !slices.Contains(rare, k) {
				missing = append(missing, k)
			}
		}
		return seed >= long.N[uint64](5, 23) && missing == nil
	})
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
	seedtest.Find(t, 1000, "brings the total above 3000 requests and replies", func(seed uint64) bool {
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
		return seed >= long.N[uint64](0, 300) && min(requests, replies) > 3000
	})
}
