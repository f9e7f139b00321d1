package cluster_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// TestEveryKindHappens reads the text of all events of many worlds: every kind happens, has a name and a text, and none
// shows the credential (redact). Every fault says what it does.
func TestEveryKindHappens(t *testing.T) {
	wrong := regexp.MustCompile(cluster.Credential + `|invalid\(|none|(node|client|connection|caller) -|:  `)
	var kinds [trace.NumKinds]int
	w := cluster.New(cores["machine"])
	for i := range scenario.All {
		for seed := range uint64(12) {
			play(w, &scenario.All[i], 12+seed, func(e *trace.Event) {
				kinds[e.Kind]++
				require.NotEmpty(t, e.Kind.String())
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

// TestMessagesCanBeFollowed: a frame is known by its connection and its offset, from the side that writes it to the
// side that reads it.
func TestMessagesCanBeFollowed(t *testing.T) {
	type message struct {
		client int16
		life   uint8
		conn   uint64
		offset uint64
	}
	w := cluster.New(cores["machine"])
	requests, replies := 0, 0
	for seed := range uint64(300) {
		written := map[message]trace.Event{}
		sent := map[message]string{}
		play(w, &scenario.All[0], seed, func(e *trace.Event) {
			m := message{e.Client, e.Incarnation, uint64(e.Conn), e.Offset}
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
