package reference

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadRequest(t *testing.T) {
	var f Frame
	require.True(t, f.ReadRequest([]byte("A k o 0 2147483647\nR")))
	require.Equal(t, Frame{Op: OpAcquire, Key: []byte("k"), Owner: []byte("o"), Lease: 2147483647, Length: 19}, f)
	require.True(t, f.ReadRequest([]byte("R k 18446744073709551615\n")))
	require.Equal(t, uint64(1<<64-1), f.Token)
	require.True(t, f.ReadRequest([]byte("H 1 ~!\n")))
	require.Equal(t, "~!", string(f.Word))
	for _, bad := range []string{
		"\n", "H 2 c\n", "H 1\n", "H 1 c d\n", "H 1 " + strings.Repeat("c", 801) + "\n", "A k o 1\n", "A k o 01 1\n",
		"A k o 1 0\n", "A k o 1 2147483648\n", "A k o 1 1 1\n", "A  o 1 1\n", "R k 0\n", "R k +1\n", "R k 1 \n",
		"T k o\n", "E x\n", "r k 1\n", "R k 1\r\n", "R k 18446744073709551616\n",
		"R " + strings.Repeat("k", 201) + " 1\n",
	} {
		require.False(t, f.ReadRequest([]byte(bad)), "%q", bad)
	}
}

// An incomplete line is not an error until it is too long to become a frame.
func TestReadIncompleteLine(t *testing.T) {
	var f Frame
	line := []byte("A some-key some-owner 17 4000\n")
	for i := range line {
		require.True(t, f.ReadReply(line[:i]))
		require.Zero(t, f.Length)
	}
	long := []byte("E x " + strings.Repeat("y", FrameMax))
	require.True(t, f.ReadReply(long[:FrameMax-1]))
	require.Zero(t, f.Length)
	require.False(t, f.ReadReply(long[:FrameMax]))
	long[FrameMax-1] = '\n'
	require.True(t, f.ReadReply(long))
	require.Equal(t, FrameMax, f.Length)
	long[FrameMax-1], long[FrameMax] = 'y', '\n'
	require.False(t, f.ReadReply(long))
}
