package client_test

import (
	"context"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client"
)

// The default dialer's keep-alives detect a dead idle connection within 30s.
func TestKeepAlive(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	conn, err := new(client.Options).Connect(context.Background(), l.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	raw, err := conn.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) {
		get := func(level, option int) int {
			n, err := syscall.GetsockoptInt(int(fd), level, option)
			require.NoError(t, err)
			return n
		}
		require.Equal(t, 1, get(syscall.SOL_SOCKET, syscall.SO_KEEPALIVE))
		seconds := get(syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE) +
			get(syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL)*get(syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT)
		require.LessOrEqual(t, seconds, 30)
	}))
}
