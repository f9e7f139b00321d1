package trace

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBrief(t *testing.T) {
	e := Event{Kind: ReplyWritten, Frame: 'A', Conn: 1, OwnerName: []byte("p-1"), Token: 7, Lease: 50}
	require.Equal(t, `node 0 writes "granted a, token 7" on connection 1`, e.Brief(1))
	require.Equal(t, `node 0 writes "granted a, token 7" on connection 1 of client 0`, e.Brief(2))
	require.Equal(t, "granted a #7", e.BriefLabel())
	require.Contains(t, e.String(), "owner p-1, lease 50 ms")
}
