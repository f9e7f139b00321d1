package trace

import (
	"testing"

	"ticketing/client/wire"

	"github.com/stretchr/testify/require"
)

func TestBrief(t *testing.T) {
	e := Event{Kind: ReplyWritten, Frame: wire.OpGranted, Conn: 1, Owner: Owner{N: 3}, Token: 7}
	require.Equal(t, `node 0 writes "granted a, token 7" on connection 1`, e.Brief(1))
	require.Equal(t, `node 0 writes "granted a, token 7" on connection 1 of client 0`, e.Brief(2))
	require.Equal(t, "granted a #7", e.BriefLabel())
	require.Contains(t, e.String(), `"granted a, token 7, owner 3"`)
}
