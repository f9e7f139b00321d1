package demux

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestIsInGrace(t *testing.T) {
	m, err := New(Options{Addrs: []string{"a:1"}, CancelGrace: time.Second})
	require.NoError(t, err)
	step := func(in Input, want bool) {
		t.Helper()
		m.Step(0, &in)
		require.Equal(t, want, m.IsInGrace())
	}

	step(Input{Kind: InputTick}, false)
	step(Input{Kind: InputAcquire, Op: 1, Key: "k", Lease: 1000}, false)
	step(Input{Kind: InputOpened, Gen: 1}, false)
	step(Input{Kind: InputReceived, Gen: 1, Data: encode("challenge nonce")}, false)
	step(Input{Kind: InputWrote, Gen: 1, N: m.current().length}, false)
	step(Input{Kind: InputReceived, Gen: 1, Data: encode("not-found leader check")}, false)
	step(Input{Kind: InputCancel, Op: 1}, true)
	step(Input{Kind: InputReceived, Gen: 1, Data: encode("busy k, owner 1")}, false)
}
