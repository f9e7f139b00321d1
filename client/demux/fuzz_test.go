package demux

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzSteps runs the random driver, drawing its choices from the fuzzer's bytes.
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
		d := newDriver(t, variedOptions(uint64(choose(60))), choose)
		for at < len(script) && !d.ended {
			d.step()
		}
		d.finish()
	})
}

// FuzzStream checks that splitting the received bytes into two reads does not change the result.
func FuzzStream(f *testing.F) {
	f.Add([]byte("A k me-1 7 9\nT k me-2\n"), 5)
	f.Add([]byte("L n2:1\nA k me-2 1 1\nE x y\nB k me-1\n"), 12)
	f.Add([]byte("A k me-1 7 9\nA k me-1 7 9\n"), 13)
	f.Fuzz(func(t *testing.T, data []byte, at int) {
		at = max(0, min(at, len(data)))
		var ends [2]string
		for i, cut := range []int{0, at} {
			h := newHarness(t, Options{})
			h.connect()
			h.acquire(1, "k", 100)
			h.acquire(2, "k", 100)
			h.wroteAll(1)
			h.recv(1, string(data[:cut]))
			h.recv(1, string(data[cut:]))
			ends[i] = fmt.Sprintf("%q %x", h.got, h.m.AppendState(h.now, nil))
		}
		require.Equal(t, ends[0], ends[1], "split at %d", at)
	})
}
