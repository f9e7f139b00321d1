package live

import (
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/model/trace"
)

func TestProxyTranslatesHints(t *testing.T) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer node.Close()
	p, err := newProxy([]string{node.Addr().String(), "leader:1"}, trace.Wire03, clienttest.Faults{Split: 1000})
	require.NoError(t, err)
	defer p.close()
	near, err := net.Dial("tcp", p.addrs[0])
	require.NoError(t, err)
	defer near.Close()
	far, err := node.Accept()
	require.NoError(t, err)

	const stream = "sha256 nonce\nL%[1]s\n\nMother:1\nM%[1]s\n?invalid\nMleader:1\n"
	fmt.Fprintf(far, stream, "leader:1")
	far.Close()
	got, err := io.ReadAll(near)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf(stream, p.addrs[1]), string(got))
}
