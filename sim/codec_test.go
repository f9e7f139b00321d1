package sim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/sim/internal/reference"
)

// A failure says what the client made of a line, and what the protocol asks for.
func TestMisread(t *testing.T) {
	c := codec{errors: map[string]bool{}}
	line := []byte("E c " + strings.Repeat("x", 1019) + "\n")
	require.True(t, c.frame.ReadReply(line))
	require.Equal(t, []string{`a reply of 1024 bytes is read: "E c x…x\n"`, "the client takes it for: oversized",
		`the protocol asks for: a valid frame of 1024 bytes: error, word "c"`},
		c.compare("reply", line, true, &wire.Error{Kind: wire.KindOversized}, reference.Frame{}))
}

// The codec of the client and the reader of the specification are two programs, and agree on every line.
func FuzzFrame(f *testing.F) {
	for _, frame := range frames {
		f.Add([]byte(frame.line))
	}
	for _, line := range []string{
		"A k o 1 2147483647\nA", "E x " + strings.Repeat("y", reference.FrameMax), "T k", "N k 01\n", "L a:1 b\n",
		"E no_leader \n", "E x \x01\n", "\r\n", " T k o\n", "Z k\n",
	} {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		c := codec{errors: map[string]bool{}}
		require.Nil(t, c.misread(line))
	})
}
