package demux

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

func TestNothingIsAllocatedOnceWarm(t *testing.T) {
	b := newLoadedMachine(filler(wire.MaxKey), 1000)
	for range 2000 {
		b.round()
	}
	require.Zero(t, testing.AllocsPerRun(500, b.round))
	clone := new(Machine)
	clone.CopyFrom(b.m)
	state := clone.AppendState(b.now, nil)
	require.Zero(t, testing.AllocsPerRun(50, func() {
		clone.CopyFrom(b.m)
		state = clone.AppendState(b.now, state[:0])
	}))
}

// Reconnecting itself does not allocate. The one allocation per cycle is the key of an orphan.
func TestReconnectAllocatesOnlyOrphanKey(t *testing.T) {
	b := newLoadedMachine("some-key", 10)
	gen := Generation(1)
	cycle := func() {
		b.acquire()
		b.feed(Input{Kind: InputWrote, Gen: gen, N: 0, Failed: true})
		b.feed(Input{Kind: InputClosed, Gen: gen})
		b.now = max(b.now, b.m.dialAfter)
		b.feed(Input{Kind: InputTick})
		gen++
		b.handshake()
		b.token++
		orphan := wire.Message{Op: wire.OpGranted, Key: []byte("other-key"), Owner: b.m.ownerCounter, Token: b.token}
		b.reply = wire.Append(b.reply[:0], &orphan)
		b.feed(Input{Kind: InputReceived, Gen: gen, Data: b.reply[:7]})
		b.feed(Input{Kind: InputReceived, Gen: gen, Data: b.reply[7:]})
		b.feed(Input{Kind: InputClosed, Gen: gen})
		b.acquire()
		b.now = max(b.now, b.m.dialAfter)
		b.feed(Input{Kind: InputTick})
		gen++
		b.handshake()
	}
	for range 50 {
		cycle()
	}
	require.EqualValues(t, 1, testing.AllocsPerRun(100, cycle))
	require.NotZero(t, b.m.probes.Hits(probeLaneSurvived))
}
