//go:build unix

package checker

import (
	"bytes"
	"math"
	"syscall"
	"testing"
	"time"

	"ticketing/model/history"

	"github.com/stretchr/testify/require"
)

// BenchmarkShapes reports how the CPU time to read and check a text grows from a thousand to a million operations:
// exponent 1 is linear.
func BenchmarkShapes(b *testing.B) {
	for _, s := range shapes {
		b.Run(s.name, func(b *testing.B) {
			const few, many = 1_000, 1_000_000
			small, large := s.text(b, few), s.text(b, many)
			for b.Loop() {
				short, long := cpuTime(500, small), cpuTime(1, large)
				b.ReportMetric(math.Log(float64(long)/float64(short))/math.Log(many/few), "exponent")
				b.ReportMetric(long.Seconds(), "s/million")
			}
		})
	}
}

func (s *shape) text(t testing.TB, n int) []byte {
	var text bytes.Buffer
	require.NoError(t, history.WriteText(&text, s.history(n)))
	return text.Bytes()
}

// cpuTime returns the mean CPU time to read and check text.
func cpuTime(times int, text []byte) time.Duration {
	began := usedCPU()
	for range times {
		h, _ := history.Read(bytes.NewReader(text))
		Check(h)
	}
	return (usedCPU() - began) / time.Duration(times)
}

func usedCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
