package network

import (
	"testing"

	"ticketing/model/fault"

	"github.com/stretchr/testify/require"
)

// send reserves each part, and writes the bytes that the network accepts, which must be want.
func (f *fixture) send(want string, parts ...string) {
	f.t.Helper()
	var data string
	for _, part := range parts {
		data += part[:f.n.Reserve(f.src, 0, len(part))]
	}
	require.Equal(f.t, want, data)
	f.write(Dialer, data)
}

func TestReserve(t *testing.T) {
	t.Run("short write", func(t *testing.T) {
		f := opened(t, Options{}, script{fault.ShortWrite.String(): {0, 2, 1}})
		f.send("abc", "ab", "cd")
		f.want("dialer: wrote 3", "acceptor: received abc", "silence")
	})
	t.Run("full buffer", func(t *testing.T) {
		f := opened(t, Options{Buffer: 3}, script{})
		f.send("abc", "ab", "cd")
		f.want("acceptor: received abc", "dialer: wrote 3", "silence")
	})
	t.Run("zero window", func(t *testing.T) {
		f := opened(t, Options{}, script{fault.ZeroWindow.String(): {1}})
		f.send("", "ab")
		f.want("silence")
		f.n.Heal(&f.q)
		f.want("dialer: wrote 0", "silence")
	})
	t.Run("error", func(t *testing.T) {
		f := opened(t, Options{}, script{fault.WriteError.String(): {2}})
		f.send("a", "ab")
		f.want("dialer: wrote 1 failed", "acceptor: received a", "acceptor: closed failed", "dialer: closed failed")
	})
}
