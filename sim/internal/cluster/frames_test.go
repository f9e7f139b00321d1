package cluster

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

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
			c := New(nil)
			c.env.dialect = &dialect03
			c.clients.all = make([]client, 1)
			clear(c.env.log.wanted[:])
			var got []string
			c.SetTrace(func(e *trace.Event) {
				if e.Kind == trace.FrameSent {
					got = append(got, fmt.Sprint(e.Frame, e.Token, e.Offset))
				}
			})

			k := &clientConn{id: 1, outgoingOffset: start}
			for at := 0; at < len(stream); at += accepted {
				data := stream[at:min(at+size, len(stream))]
				k.outgoing = append(k.outgoing, data...)
				c.clients.endWrite(0, k, min(accepted, len(data)))
			}
			require.Equal(t, want, got, "writes of %d bytes, of which %d are accepted", size, accepted)
			require.Empty(t, k.outgoing)
		}
	}
}

func TestWrongDigestIsNotCalledMalformed(t *testing.T) {
	c := New(nil)
	c.env.dialect = &dialect03
	k := &clientConn{digest: wire.Digest(Secret, []byte("1"))}
	wrong := wire.Digest(Secret, []byte("2"))
	data := wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: wrong[:]})

	var e trace.Event
	request, size := c.clients.parseRequest(&e, k, data)
	require.Nil(t, request)
	require.Equal(t, len(data), size)
	require.Equal(t, wire.OpNone, e.Frame)
	require.Equal(t, "a wrong digest", e.Label())
}
