package clienttest_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// A rawClient lets a test speak the wire protocol directly.
type rawClient struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func dial(t *testing.T, s *clienttest.Server, node int) *rawClient {
	conn, err := s.Network.Dial(context.Background(), s.Addrs[node])
	require.NoError(t, err)
	l := &rawClient{t: t, Conn: conn, in: bufio.NewReader(conn)}
	l.send("H 1 credential")
	return l
}

func (l *rawClient) send(lines ...string) {
	_, err := io.WriteString(l, strings.Join(lines, "\n")+"\n")
	require.NoError(l.t, err)
}

func (l *rawClient) receive(lines ...string) {
	l.t.Helper()
	for _, want := range lines {
		got, err := l.in.ReadString('\n')
		require.NoError(l.t, err, "instead of %s", want)
		require.Equal(l.t, want+"\n", got)
	}
}

func (l *rawClient) wantClosed() {
	l.t.Helper()
	_, err := l.in.ReadString('\n')
	require.ErrorIs(l.t, err, io.EOF)
}

// inBubble runs test against a server in a synctest bubble, which provides a fake clock and detects leaked goroutines.
func inBubble(t *testing.T, o clienttest.Options, test func(t *testing.T, s *clienttest.Server)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(o)
		defer s.Close()
		test(t, s)
	})
}

func TestExpiry(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		began := time.Now()
		l.send("A k o1 0 50", "A k o2 20 100", "A k o3 5000 10", "A k o4 5000 1000", "A j o5 0 99999999")
		l.receive("A k o1 1 50", "A j o5 2 60000")
		l.receive("T k o2")
		require.Equal(t, 20*time.Millisecond, time.Since(began))
		l.receive("A k o3 3 10")
		require.Equal(t, 50*time.Millisecond, time.Since(began))
		l.receive("A k o4 4 1000")
		require.Equal(t, 60*time.Millisecond, time.Since(began))
		time.Sleep(999 * time.Millisecond)
		require.Equal(t, 2, s.Status().Locks)
		time.Sleep(time.Millisecond)
		require.Equal(t, 1, s.Status().Locks)
		l.send("R k 4", "R j 2", "A k o6 0 100")
		l.receive("N k 4", "R j 2", "A k o6 5 100")
	})
}

func TestLeaders(t *testing.T) {
	inBubble(t, clienttest.Options{Nodes: 2}, func(t *testing.T, s *clienttest.Server) {
		first := dial(t, s, 0)
		second := dial(t, s, 1)
		first.send("A k o1 0 1000", "A k o2 5000 1000")
		first.receive("A k o1 1 1000")
		second.send("R k 1")
		second.receive("M node-0:1")
		second.wantClosed()
		s.SetLeader(1)
		first.receive("M node-1:1")
		first.wantClosed()
		second = dial(t, s, 1)
		second.send("R k 1", "A k o3 0 1000")
		second.receive("R k 1", "A k o3 2 1000")
		s.SetLeader(-1)
		second.receive("E no_leader")
		second.wantClosed()
		require.Equal(t, clienttest.Status{Leader: -1, Leaders: 2, Locks: 1, Granted: 2, Released: 1}, s.Status())
	})
}

func TestFull(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		s.SetFull(true)
		l.send("A k o1 0 1000")
		l.receive("B k o1")
		s.SetFull(false)
		l.send("A k o2 0 1000")
		l.receive("A k o2 1 1000")
	})
}

// Connections that do not authenticate time out, so they cannot use up the connection limit for long.
func TestSilentClients(t *testing.T) {
	refused := map[string]int{}
	o := clienttest.Options{Refused: func(_ net.Addr, why string) { refused[why]++ }}
	inBubble(t, o, func(t *testing.T, s *clienttest.Server) {
		connect := func() net.Conn {
			conn, err := s.Network.Dial(context.Background(), s.Addrs[0])
			require.NoError(t, err)
			return conn
		}
		served := dial(t, s, 0)
		served.send("A k o1 0 60000")
		served.receive("A k o1 1 60000")
		for range 1023 {
			connect()
		}
		_, err := connect().Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
		time.Sleep(11 * time.Second)
		wrong := connect()
		_, err = io.WriteString(wrong, "H 1 wrong\n")
		require.NoError(t, err)
		reply, err := io.ReadAll(wrong)
		require.NoError(t, err)
		require.Equal(t, "E auth_failed\n", string(reply))
		dial(t, s, 0).send("A j o2 0 1000")
		served.send("R k 1")
		served.receive("R k 1")
	})
	require.Equal(t, map[string]int{"too many connections": 1, "no credential in 10s": 1023, "wrong credential": 1},
		refused)
}

func TestViolations(t *testing.T) {
	double := clienttest.Options{Violation: clienttest.DoubleGrant, ViolationEvery: 3}
	inBubble(t, double, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		l.send("A k o1 0 5000", "A j o2 0 5000", "A k o3 0 5000", "A k o4 0 5000")
		l.receive("A k o1 1 5000", "A j o2 2 5000", "A k o3 3 5000", "T k o4")
	})
	early := clienttest.Options{Violation: clienttest.EarlyExpiry, ViolationEvery: 2}
	inBubble(t, early, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		began := time.Now()
		l.send("A k o1 0 1000", "A k o2 5000 1000", "A k o3 5000 1000")
		l.receive("A k o1 1 1000", "A k o2 2 1000", "A k o3 3 1000")
		require.Equal(t, 1100*time.Millisecond, time.Since(began))
	})
}

// The server recycles the table entries of keys and owners without confusing them.
func TestNamesAreRecycled(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		for i := range 100 {
			l.send(fmt.Sprintf("A held-%d o 0 60000", i))
			l.receive(fmt.Sprintf("A held-%d o %d 60000", i, i+1))
		}
		for i := range 1000 {
			key := fmt.Sprint("key-", i)
			token := 101 + 2*i
			l.send("A "+key+" o1 0 60000", "A "+key+" o2 9 60000", fmt.Sprintf("R %s %d", key, token))
			l.receive(fmt.Sprintf("A %s o1 %d 60000", key, token), fmt.Sprintf("R %s %d", key, token))
			l.receive(fmt.Sprintf("A %s o2 %d 60000", key, token+1))
			l.send(fmt.Sprintf("R %s %d", key, token+1))
			l.receive(fmt.Sprintf("R %s %d", key, token+1))
		}
		require.Equal(t, 100, s.Status().Locks)
	})
}

func TestScriptedFaults(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		s.Network.HoldReplies(true)
		l.send("A k o1 0 1000")
		time.AfterFunc(time.Minute, func() { s.Network.HoldReplies(false) })
		began := time.Now()
		l.receive("A k o1 1 1000")
		require.Equal(t, time.Minute, time.Since(began))

		s.Network.FailWrite(2, 2)
		n, err := l.Write([]byte("R k 1\n"))
		require.Equal(t, 2, n)
		require.ErrorIs(t, err, syscall.EPIPE)
		l.send("k 1") // completes the frame that the failed write began
		l.receive("N k 1")

		s.Network.Reset()
		_, err = l.Write([]byte("R k 1\n"))
		require.Error(t, err)
		_, err = s.Network.Dial(context.Background(), "node-9:1")
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}

// Each random fault has its documented effect on a connection to an echo server.
func TestRandomFaults(t *testing.T) {
	const text = "0123456789012345678901234567890123456789"
	for _, c := range []struct {
		faults  clienttest.Faults
		writes  error
		written int
		reads   string // result of the first read; "" if it fails
		takes   time.Duration
	}{
		{clienttest.Faults{}, nil, len(text), text, 0},
		{clienttest.Faults{Seed: 1, Split: 1000}, nil, len(text), text[:4], 0},
		{clienttest.Faults{Seed: 1, DelayMax: time.Second}, nil, len(text), text, 1},
		{clienttest.Faults{Seed: 1, Reset: 1000}, syscall.ECONNRESET, 0, "", 0},
		{clienttest.Faults{Seed: 1, ShortWrite: 1000}, syscall.EPIPE, 3, text[:3], 0},
		{clienttest.Faults{Seed: 1, HalfOpen: 1000}, nil, len(text), "", 0},
		{clienttest.Faults{Seed: 1, WrongCount: 1000}, syscall.EPIPE, 29, text[:3], 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := clienttest.NewNetwork(nil)
			listener := network.Listen("node:1")
			go func() {
				conn, err := listener.Accept()
				if err == nil {
					io.Copy(conn, conn)
					conn.Close()
				}
			}()
			conn, err := network.Dial(context.Background(), "node:1")
			require.NoError(t, err)
			network.SetFaults(c.faults)
			began := time.Now()
			n, err := conn.Write([]byte(text))
			require.Equal(t, c.writes, err, "%+v", c.faults)
			require.Equal(t, c.written, n, "%+v", c.faults)
			time.AfterFunc(time.Minute, func() { conn.Close() })
			buf := make([]byte, len(text))
			n, err = conn.Read(buf)
			require.Equal(t, c.reads, string(buf[:n]), "%+v", c.faults)
			require.Equal(t, c.reads == "", err != nil, "%+v", c.faults)
			require.Equal(t, c.takes > 0, err == nil && time.Since(began) > 0, "%+v", c.faults)
			conn.Close()
			require.NoError(t, listener.Close())
		})
	}
}

func TestSlowTransport(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		require.NoError(t, l.SetReadDeadline(time.Now().Add(time.Second)))
		_, err := l.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		s.Network.SetFaults(clienttest.Faults{CloseDelay: time.Minute, NoDeadlines: true})
		require.ErrorIs(t, l.SetDeadline(time.Now()), os.ErrNoDeadline)
		require.ErrorIs(t, l.SetReadDeadline(time.Now()), os.ErrNoDeadline)
		require.ErrorIs(t, l.SetWriteDeadline(time.Now()), os.ErrNoDeadline)
		began := time.Now()
		go l.Close()
		l.send("A k o1 0 1000")
		require.Zero(t, time.Since(began), "Close has not ended the connection yet")
		require.NoError(t, l.Close())
		require.Equal(t, time.Minute, time.Since(began))
	})
}

func TestOverTCP(t *testing.T) {
	s := clienttest.New(clienttest.Options{Nodes: 2, TCP: true})
	defer s.Close()
	c, err := client.New(s.ClientOptions())
	require.NoError(t, err)
	ending, err := c.Do(context.Background(), "k", client.AcquireOptions{Lease: time.Minute},
		func(context.Context, *client.Grant) error { return nil })
	require.NoError(t, err)
	require.Equal(t, client.Released, ending)
	require.NoError(t, c.Close(context.Background()))
	require.Panics(t, func() { clienttest.New(clienttest.Options{Credential: "two words"}) })
	require.Panics(t, func() { clienttest.New(clienttest.Options{Addrs: []string{"a:1", "b:1"}}) })
	require.Panics(t, func() { clienttest.New(clienttest.Options{LeaseMax: time.Microsecond}) })
}
