package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// noCallers is a workload without pending releases.
type noCallers struct{ Callers }

func (noCallers) ReleaseOp(int, int16, uint64) trace.OpID { return 0 }

// oneClient returns a client without a process, for parsing what it writes on wire 0.3.
func oneClient() *Clients {
	var e env.Env
	e.Init(nil)
	e.DisableChecks()
	e.Frames.Reset(&config.Params{Nodes: 1})

	cs := &Clients{all: make([]client, 1)}
	cs.Init(e.WithStream(choice.Clocks), nil, nil, noCallers{})
	return cs
}

// Each frame must be reported as sent exactly once, no matter how the stream is split into full and short writes.
func TestWritesAreParsedAsAStream(t *testing.T) {
	const start = 100 // past the digest
	var stream []byte
	var want []string
	for token := range uint64(3) {
		want = append(want, fmt.Sprint(wire.OpRelease, token, start+len(stream)))
		stream = wire.Append(stream, &wire.Message{Op: wire.OpRelease, Key: []byte("a"), Token: token})
	}

	for size := 1; size <= len(stream); size++ {
		for accepted := 1; accepted <= size; accepted++ {
			cs := oneClient()
			var got []string
			cs.env.SetTrace(func(e *trace.Event) {
				if e.Kind == trace.FrameSent {
					got = append(got, fmt.Sprint(e.Frame, e.Token, e.Offset))
				}
			})

			k := &connection{id: 1, outgoingOffset: start}
			for at := 0; at < len(stream); at += accepted {
				data := stream[at:min(at+size, len(stream))]
				k.outgoing = append(k.outgoing, data...)
				cs.endWrite(0, k, min(accepted, len(data)))
			}
			require.Equal(t, want, got, "writes of %d bytes, of which %d are accepted", size, accepted)
			require.Empty(t, k.outgoing)
		}
	}
}

func TestWrongDigestIsNotCalledMalformed(t *testing.T) {
	k := &connection{digest: wire.Digest(config.Secret, []byte("1"))}
	wrong := wire.Digest(config.Secret, []byte("2"))
	data := wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: wrong[:]})

	var e trace.Event
	request, size := oneClient().parseRequest(&e, k, data)
	require.Nil(t, request)
	require.Equal(t, len(data), size)
	require.Equal(t, wire.OpNone, e.Frame)
	require.Equal(t, "a wrong digest", e.Label())
}
