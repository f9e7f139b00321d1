package flags

import (
	"net/netip"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

func TestArgumentsArriveUnchangedOrNotAtAll(t *testing.T) {
	type cli struct {
		Path  string
		List  []string
		Addr  netip.Addr
		Files []string `arg:"" optional:""`
	}
	for _, arg := range []string{"--path=caf\xe9", "--list=a,caf\xe9", "--addr=::1%caf\xe9", "caf\xe9"} {
		_, err := Parse(kong.Must(&cli{}), []string{arg})
		require.ErrorContains(t, err, `caf\xe9" is not valid UTF-8`)
	}

	const text = "café <\\u0041> \uFFFD"
	var c cli
	_, err := Parse(kong.Must(&c), []string{"--path", text, "--list", text, text})
	require.NoError(t, err)
	require.Equal(t, cli{Path: text, List: []string{text}, Files: []string{text}}, c)
}
