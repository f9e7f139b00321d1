package demux

import (
	"fmt"
	"testing"

	"ticketing/client/wire"

	"github.com/stretchr/testify/require"
)

// FuzzSteps runs the randomLoop, drawing its choices from the fuzzer's bytes.
func FuzzSteps(f *testing.F) {
	for seed := range uint64(8) {
		choose := splitmix(seed)
		script := make([]byte, 600)
		for i := range script {
			script[i] = byte(choose(256))
		}
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		at := 0
		choose := func(n int) int {
			v := 0
			for m := n; m > 1 && at < len(script); m = (m + 255) >> 8 { // a byte, or two for an offset in a write
				v = v<<8 | int(script[at])
				at++
			}
			return v % n
		}
		d := newRandomLoop(t, variedOptions(uint64(choose(60))), choose)
		for at < len(script) && !d.ended {
			d.step()
		}
		d.finish()
	})
}

// FuzzStream checks that splitting the received bytes into two reads does not change the result.
func FuzzStream(f *testing.F) {
	f.Add(encode("granted k, token 10, owner 2; keep-alive; timed-out k, owner 3"), 9)
	f.Add(encode("notice n2:1; granted k, token 1, owner 2; error x; busy k, owner 3"), 12)
	f.Add(encode("granted k, token 7, owner 2; granted k, token 7, owner 2"), 19)
	f.Add(encode("notice "+filler(wire.MaxAddr)+"; notice "+filler(wire.MaxAddr+1)), 1)
	f.Fuzz(func(t *testing.T, data []byte, at int) {
		at = max(0, min(at, len(data)))
		var ends [2]string
		for i, cut := range []int{0, at} {
			h := newHarness(t, Options{})
			h.connect()
			h.acquire(1, "k", 100)
			h.acquire(2, "k", 100)
			h.wroteAll(1)
			h.feed(Input{Kind: InputReceived, Gen: 1, Data: data[:cut]})
			h.feed(Input{Kind: InputReceived, Gen: 1, Data: data[cut:]})
			ends[i] = fmt.Sprintf("%q %x", h.got, h.m.AppendState(h.now, nil))
		}
		require.Equal(t, ends[0], ends[1], "split at %d", at)
	})
}
