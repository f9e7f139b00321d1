package live

import (
	"context"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/wire03"
)

func TestResendsAreObserved(t *testing.T) {
	discard := func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		go io.Copy(io.Discard, far)
		return near, nil
	}
	release := func(token uint64) []byte {
		digest := wire03.Append(nil, &wire.Message{Op: wire.OpDigest, Text: make([]byte, 43)})
		return wire03.Append(digest, &wire.Message{Op: wire.OpRelease, ID: 1, Key: []byte("k"), Token: token})
	}
	for name, c := range map[string]struct {
		conns         [][]byte
		claimed, want uint8
	}{
		"never sent":       {nil, 2, 1},
		"sent once":        {[][]byte{release(7)}, 2, 1},
		"resent":           {[][]byte{release(7), release(7)}, 2, 2},
		"claims an expiry": {[][]byte{release(7), release(7)}, 1, 1},
		"wrong token":      {[][]byte{release(8), release(8)}, 2, 1},
		"encrypted":        {[][]byte{make([]byte, 300)}, 2, 2},
	} {
		n := newFaultyNetwork(discard, clienttest.Faults{})
		_, attempts := n.observe(grantID{key: "k", token: 7}, func() (model.Outcome, uint8) {
			for _, stream := range c.conns {
				conn, err := n.dial(t.Context(), "node")
				require.NoError(t, err)
				for part := range slices.Chunk(stream, 5) {
					conn.Write(part)
				}
				conn.Close()
			}
			return model.NotFound, c.claimed
		})
		require.Equal(t, c.want, attempts, name)
		require.Empty(t, n.sends)
	}
}
