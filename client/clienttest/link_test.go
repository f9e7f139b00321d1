package clienttest_test

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
)

const latency = 5 * time.Millisecond

// withLink runs test in a bubble, with both ends of a new link.
func withLink(t *testing.T, test func(t *testing.T, n *clienttest.Network, link *clienttest.Link, node net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		n, accepted := clienttest.NewNetwork(nil), make(chan net.Conn, 1)
		l := n.Listen("node:1")
		go func() { conn, _ := l.Accept(); accepted <- conn }()
		link, err := n.DialLink(t.Context(), "node:1", latency)
		require.NoError(t, err)
		test(t, n, link, <-accepted)
	})
}

// requireRest reads conn to its end, which must take the given time.
func requireRest(t *testing.T, conn net.Conn, want string, takes time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Equal(t, want, string(got))
	require.Equal(t, takes, time.Since(began))
}

func TestLinkDelaysDataAndItsEnd(t *testing.T) {
	withLink(t, func(t *testing.T, _ *clienttest.Network, link *clienttest.Link, node net.Conn) {
		io.WriteString(link, "one ")
		link.Write(nil)
		io.WriteString(link, "two")
		link.Close()
		requireRest(t, node, "one two", latency)

		_, err := link.Read(make([]byte, 1))
		require.ErrorIs(t, err, net.ErrClosed)
		_, err = io.WriteString(link, "three")
		require.ErrorIs(t, err, net.ErrClosed)
	})
}

func TestLinkHoldsOneDirection(t *testing.T) {
	withLink(t, func(t *testing.T, _ *clienttest.Network, link *clienttest.Link, node net.Conn) {
		io.WriteString(node, "reply")
		io.WriteString(link, "?")
		link.Hold(false, true)
		_, err := node.Read(make([]byte, 1))
		require.NoError(t, err)

		node.Close()
		time.AfterFunc(time.Hour, func() { link.Hold(false, false) })
		requireRest(t, link, "reply", time.Hour+latency)
	})
}

func TestLinkResetDiscardsWhatHasNotArrived(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		withLink(t, func(t *testing.T, n *clienttest.Network, link *clienttest.Link, node net.Conn) {
			want, reset := "early", n.Reset
			if isHeld {
				want, reset = "", link.Reset
			}
			link.Hold(isHeld, isHeld)
			io.WriteString(link, "early")
			time.Sleep(latency)
			io.WriteString(link, "late")
			io.WriteString(node, "reply")
			reset()

			_, err := link.Read(make([]byte, 1))
			require.ErrorIs(t, err, syscall.ECONNRESET)
			requireRest(t, node, want, latency)
		})
	}
}

func TestLinkIsBounded(t *testing.T) {
	withLink(t, func(t *testing.T, _ *clienttest.Network, link *clienttest.Link, _ net.Conn) {
		_, err := link.Write(make([]byte, 16<<20))
		require.NoError(t, err)
		_, err = link.Write([]byte{0})
		require.ErrorIs(t, err, syscall.ENOBUFS)
	})
}
