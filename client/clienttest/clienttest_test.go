package clienttest_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/sim/simtest/seedtest"
)

// A rawClient lets a test speak the wire protocol directly.
type rawClient struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

// connect opens a connection without a handshake.
func connect(t *testing.T, s *clienttest.Server, node int) *rawClient {
	conn, err := s.Network.Dial(context.Background(), s.Addrs[node])
	require.NoError(t, err)
	return &rawClient{t: t, Conn: conn, in: bufio.NewReader(conn)}
}

func dial(t *testing.T, s *clienttest.Server, node int) *rawClient {
	l := connect(t, s, node)
	l.send(l.digest(""))
	return l
}

// digest reads the challenge and returns the answer.
func (l *rawClient) digest(secret string) string {
	challenge := l.next(wire.ParseChallenge)
	require.Regexp(l.t, `^[\w-]{16}$`, string(challenge.Text))
	return fmt.Sprintf("digest %s", wire.Digest(secret, challenge.Text))
}

func (l *rawClient) frames(texts ...string) (data []byte) {
	for _, text := range texts {
		m, err := wire.ParseText(text)
		require.NoError(l.t, err)
		data = wire.Append(data, &m)
	}
	return data
}

func (l *rawClient) send(texts ...string) {
	_, err := l.Write(l.frames(texts...))
	require.NoError(l.t, err)
}

func (l *rawClient) next(parse wire.Parser) (m wire.Message) {
	var frame []byte
	var err error
	for m.Op == wire.OpNone && err == nil {
		var b byte
		if b, err = l.in.ReadByte(); err == nil {
			frame = append(frame, b)
			_, err = parse(frame, &m)
		}
	}
	require.NoError(l.t, err)
	return m
}

func (l *rawClient) receive(texts ...string) {
	l.t.Helper()
	for _, want := range texts {
		require.Equal(l.t, want, l.next(wire.ParseReply).String())
	}
}

func (l *rawClient) wantClosed() {
	l.t.Helper()
	_, err := l.in.ReadByte()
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
		l.send("acquire k, owner 1, lease 50", "acquire k, owner 2, wait 20, lease 100",
			"acquire k, owner 3, wait 5000, lease 10", "acquire k, owner 4, wait 5000, lease 1000",
			"acquire j, owner 5, lease 60000")
		l.receive("granted k, token 1, owner 1", "granted j, token 2, owner 5")
		l.receive("timed-out k, owner 2")
		require.Equal(t, 20*time.Second, time.Since(began))
		l.receive("granted k, token 3, owner 3")
		require.Equal(t, 50*time.Second, time.Since(began))
		l.receive("granted k, token 4, owner 4")
		require.Equal(t, 60*time.Second, time.Since(began))
		time.Sleep(999 * time.Second)
		require.Equal(t, 2, s.Status().Locks)
		time.Sleep(time.Second)
		require.Equal(t, 1, s.Status().Locks)
		l.send("release k, token 4", "release j, token 2", "acquire k, owner 6, lease 100")
		l.receive("not-found k, token 4", "released j, token 2", "granted k, token 5, owner 6")
	})
}

func TestLeaders(t *testing.T) {
	inBubble(t, clienttest.Options{Nodes: 2}, func(t *testing.T, s *clienttest.Server) {
		first := dial(t, s, 0)
		second := dial(t, s, 1)
		first.send("acquire k, owner 1, lease 1000", "acquire k, owner 2, wait 5000, lease 1000")
		first.receive("granted k, token 1, owner 1")
		second.send("release k, token 1")
		second.receive("moved node-0:1")
		second.wantClosed()
		s.SetLeader(1)
		first.receive("moved node-1:1")
		first.wantClosed()
		second = dial(t, s, 1)
		second.send("release k, token 1", "acquire k, owner 3, lease 1000")
		second.receive("released k, token 1", "granted k, token 2, owner 3")
		s.SetLeader(-1)
		second.receive("error no_leader")
		second.wantClosed()
		require.Equal(t, clienttest.Status{Leader: -1, Leaders: 2, Locks: 1, Granted: 2, Released: 1}, s.Status())
	})
}

// A long queue is served in order, and its remaining waits can all expire at once.
func TestLongQueue(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		const waiters = 10_000
		l := dial(t, s, 0)
		for i := range 1 + waiters {
			l.send(fmt.Sprintf("acquire k, owner %d, wait 5, lease 60", i))
		}
		l.receive("granted k, token 1, owner 0")
		for i := 1; i <= waiters/2; i++ {
			l.send(fmt.Sprint("release k, token ", i))
			l.receive(fmt.Sprint("released k, token ", i), fmt.Sprintf("granted k, token %d, owner %d", i+1, i))
		}
		for i := waiters/2 + 1; i <= waiters; i++ {
			l.receive(fmt.Sprint("timed-out k, owner ", i))
		}
	})
}

// The vendor's clients repeat an acquire after a leader change, and expect the same grant.
func TestRegrant(t *testing.T) {
	inBubble(t, clienttest.Options{Nodes: 2, FirstToken: 9}, func(t *testing.T, s *clienttest.Server) {
		for node := range 2 {
			s.SetLeader(node)
			l := dial(t, s, node)
			l.send("acquire k, owner 1, lease 5")
			l.receive("granted k, token 10, owner 1")
			s.SetLeader(-1)
			time.Sleep(time.Minute)
		}

		s.SetLeader(0)
		time.Sleep(5 * time.Second)
		require.Zero(t, s.Status().Locks, "the restarted lease expires")
	})
}

func TestPreserveLeases(t *testing.T) {
	inBubble(t, clienttest.Options{Nodes: 2, PreserveLeases: true}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		l.send("acquire k, owner 1, lease 3")
		l.receive("granted k, token 1, owner 1")
		time.Sleep(2 * time.Second)
		s.SetLeader(1)
		time.Sleep(time.Second - time.Nanosecond)
		require.Equal(t, 1, s.Status().Locks)
		time.Sleep(time.Nanosecond)
		require.Zero(t, s.Status().Locks)
	})
}

// A node hangs at each stage in turn, and resumes after a second.
func TestStalls(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		s.SetStall(0, clienttest.BeforeChallenge)
		time.AfterFunc(1*time.Second, func() { s.SetStall(0, clienttest.AfterChallenge) })
		time.AfterFunc(2*time.Second, func() { s.SetStall(0, clienttest.AfterHandshake) })
		time.AfterFunc(3*time.Second, func() { s.SetStall(0, clienttest.NoStall) })
		began := time.Now()

		l := connect(t, s, 0)
		digest := l.digest("")
		require.Equal(t, 1*time.Second, time.Since(began))
		l.send(digest, "leader check")
		l.receive("not-found leader check")
		require.Equal(t, 2*time.Second, time.Since(began))
		l.send("acquire k, owner 1, lease 5")
		require.Equal(t, 3*time.Second, time.Since(began))
		l.receive("granted k, token 1, owner 1")

		s.SetStall(0, clienttest.BeforeChallenge)
		connect(t, s, 0) // Close must end a stalled connection
		synctest.Wait()
	})
}

func TestFull(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		s.SetFull(true)
		l.send("acquire k, owner 1, lease 1000")
		l.receive("busy k, owner 1")
		s.SetFull(false)
		l.send("acquire k, owner 2, lease 1000")
		l.receive("granted k, token 1, owner 2")
	})
}

// Connections that do not authenticate make room for new ones, and time out.
func TestSilentClients(t *testing.T) {
	refused := map[string]int{}
	o := clienttest.Options{Refused: func(_ net.Addr, why string) { refused[why]++ }}
	inBubble(t, o, func(t *testing.T, s *clienttest.Server) {
		served := dial(t, s, 0)
		served.send("acquire k, owner 1, lease 60000")
		served.receive("granted k, token 1, owner 1")
		for range 1023 {
			connect(t, s, 0).next(wire.ParseChallenge)
		}
		dial(t, s, 0)
		time.Sleep(11 * time.Second)
		wrong := connect(t, s, 0)
		wrong.send(wrong.digest("wrong"))
		wrong.receive("error auth_failed")
		wrong.wantClosed()
		dial(t, s, 0).send("acquire j, owner 2, lease 1000")
		served.send("release k, token 1")
		served.receive("released k, token 1")
	})
	require.Equal(t, map[string]int{
		"no handshake, and too many connections": 1, "no handshake in 10s": 1022, "wrong secret": 1,
	}, refused)
}

func TestViolations(t *testing.T) {
	double := clienttest.Options{Violation: clienttest.DoubleGrant, ViolationEvery: 3}
	inBubble(t, double, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		l.send("acquire k, owner 1, lease 5000", "acquire j, owner 2, lease 5000",
			"acquire k, owner 3, lease 5000", "acquire k, owner 4, wait 1, lease 5000")
		l.receive("granted k, token 1, owner 1", "granted j, token 2, owner 2",
			"granted k, token 3, owner 3", "timed-out k, owner 4")
	})
	early := clienttest.Options{Violation: clienttest.EarlyExpiry, ViolationEvery: 2}
	inBubble(t, early, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		began := time.Now()
		l.send("acquire k, owner 1, lease 1000", "acquire k, owner 2, wait 5000, lease 1000",
			"acquire k, owner 3, wait 5000, lease 1000")
		l.receive("granted k, token 1, owner 1", "granted k, token 2, owner 2", "granted k, token 3, owner 3")
		require.Equal(t, 1100*time.Second, time.Since(began))
	})
}

// The server recycles the table entries of keys without confusing them.
func TestNamesAreRecycled(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		for i := range 100 {
			l.send(fmt.Sprintf("acquire held-%d, lease 60", i))
			l.receive(fmt.Sprintf("granted held-%d, token %d, owner 0", i, i+1))
		}
		for i := range 1000 {
			key := fmt.Sprint("key-", i)
			l.send("acquire "+key+", owner 0, lease 60", "acquire "+key+", owner 1, lease 60")
			for owner := range 2 {
				grant := fmt.Sprintf("%s, token %d", key, 101+2*i+owner)
				l.receive(fmt.Sprintf("granted %s, owner %d", grant, owner))
				l.send("release " + grant)
				l.receive("released " + grant)
			}
		}
		require.Equal(t, 100, s.Status().Locks)
	})
}

// Each lease and each wait ends on time, among many locks whose table entries change hands.
func TestManyExpiries(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		const locks = 200
		l, began := dial(t, s, 0), time.Now()
		for i := range locks {
			l.send(fmt.Sprintf("acquire old-%d, lease %d", i, 1+i*7%locks))
			l.receive(fmt.Sprintf("granted old-%d, token %d, owner 0", i, i+1))
		}
		for i := range locks {
			l.send(fmt.Sprintf("release old-%d, token %d", i, i+1))
			l.receive(fmt.Sprintf("released old-%d, token %d", i, i+1))
		}

		// Lock k is released at once to its first waiter. Its second times out at 2k+1, and its third gets it at 2k+2.
		for i := range locks {
			k, token := i*37%locks, locks+2*i+1
			l.send(fmt.Sprintf("acquire %d, owner 0, lease 9000", k),
				fmt.Sprintf("acquire %d, owner 1, lease %d", k, 2*k+2),
				fmt.Sprintf("acquire %d, owner 2, wait %d, lease 1", k, 2*k+1),
				fmt.Sprintf("acquire %d, owner 3, lease 9000", k), fmt.Sprintf("release %d, token %d", k, token))
			l.receive(fmt.Sprintf("granted %d, token %d, owner 0", k, token),
				fmt.Sprintf("released %d, token %d", k, token), fmt.Sprintf("granted %d, token %d, owner 1", k, token+1))
		}
		for k := range locks {
			l.receive(fmt.Sprintf("timed-out %d, owner 2", k))
			require.Equal(t, time.Duration(2*k+1)*time.Second, time.Since(began))
			l.receive(fmt.Sprintf("granted %d, token %d, owner 3", k, 3*locks+k+1))
			require.Equal(t, time.Duration(2*k+2)*time.Second, time.Since(began))
		}
		require.Equal(t, locks, s.Status().Locks)
		time.Sleep(9000 * time.Second)
		require.Zero(t, s.Status().Locks)
	})
}

// At its limit on held locks, the server still queues for a held lock, and grants a refused key once there is room.
func TestLockLimit(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		const limit, batch = 1 << 17, 256
		l := dial(t, s, 0)
		for first := 0; first < limit; first += batch {
			var requests []string
			for i := range batch {
				requests = append(requests, fmt.Sprintf("acquire %d, lease 60", first+i))
			}
			l.send(requests...)
			for range batch {
				require.Equal(t, wire.OpGranted, l.next(wire.ParseReply).Op)
			}
		}

		l.send("acquire late, lease 60", "acquire 0, owner 1, wait 1, lease 60")
		l.receive("busy late, owner 0", "timed-out 0, owner 1")
		l.send("release 0, token 1", "acquire late, lease 60")
		l.receive("released 0, token 1", fmt.Sprintf("granted late, token %d, owner 0", limit+1))
	})
}

func TestScriptedFaults(t *testing.T) {
	inBubble(t, clienttest.Options{}, func(t *testing.T, s *clienttest.Server) {
		l := dial(t, s, 0)
		s.Network.HoldReplies(true)
		l.send("acquire k, owner 1, lease 1")
		time.AfterFunc(time.Minute, func() { s.Network.HoldReplies(false) })
		began := time.Now()
		l.receive("granted k, token 1, owner 1")
		require.Equal(t, time.Minute, time.Since(began))

		release := l.frames("release k, token 1")
		s.Network.FailWrite(2, 2)
		n, err := l.Write(release)
		require.Equal(t, 2, n)
		require.ErrorIs(t, err, syscall.EPIPE)
		_, err = l.Write(release[2:]) // completes the frame that the failed write began
		require.NoError(t, err)
		l.receive("not-found k, token 1")

		s.Network.Reset()
		_, err = l.Write(release)
		require.Error(t, err)
		_, err = s.Network.Dial(context.Background(), "node-9:1")
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}

// An echoResult describes one write to an echo server, and the first read after it.
type echoResult struct {
	written  int
	writeErr error
	read     string // "" if the read fails
	delayed  bool
}

func echo(t *testing.T, text string, faults clienttest.Faults) (r echoResult) {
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
		network.SetFaults(faults)

		began := time.Now()
		r.written, r.writeErr = conn.Write([]byte(text))
		time.AfterFunc(time.Minute, func() { conn.Close() })
		buf := make([]byte, len(text))
		n, err := conn.Read(buf)
		require.Equal(t, n == 0, err != nil, "%+v", faults)
		r.read = string(buf[:n])
		r.delayed = err == nil && time.Since(began) > 0

		conn.Close()
		require.NoError(t, listener.Close())
	})
	return r
}

// Each random fault has its documented effect on a connection to an echo server.
func TestRandomFaults(t *testing.T) {
	const text = "0123456789012345678901234567890123456789"
	for faults, want := range map[clienttest.Faults]echoResult{
		{}:                      {written: len(text), read: text},
		{DelayMax: time.Second}: {written: len(text), read: text, delayed: true},
		{Reset: 1000}:           {writeErr: syscall.ECONNRESET},
		{HalfOpen: 1000}:        {written: len(text)},
	} {
		require.Equal(t, want, echo(t, text, faults), "%+v", faults)
	}

	// These faults cut the text at a random position, which may be its start or end.
	var got echoResult
	cuts := func(faults clienttest.Faults) bool {
		got = echo(t, text, faults)
		require.Equal(t, got, echo(t, text, faults), "the seed determines the faults")
		return 0 < len(got.read) && len(got.read) < len(text)
	}
	seedtest.Find(t, 100, "splits a read", func(seed uint64) bool {
		return cuts(clienttest.Faults{Seed: seed, Split: 1000})
	})
	require.Equal(t, echoResult{written: len(text), read: text[:len(got.read)]}, got)

	seedtest.Find(t, 100, "cuts a write short", func(seed uint64) bool {
		return cuts(clienttest.Faults{Seed: seed, ShortWrite: 1000})
	})
	require.Equal(t, echoResult{written: len(got.read), writeErr: syscall.EPIPE, read: text[:len(got.read)]}, got)

	seedtest.Find(t, 100, "miscounts a partial write", func(seed uint64) bool {
		return cuts(clienttest.Faults{Seed: seed, WrongCount: 1000}) && got.written != len(got.read)
	})
	require.Equal(t, echoResult{written: got.written, writeErr: syscall.EPIPE, read: text[:len(got.read)]}, got)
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
		l.send("acquire k, owner 1, lease 1000")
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
}

func TestNamedNodesInMemory(t *testing.T) {
	s := clienttest.New(clienttest.Options{Addrs: []string{"a:1", "b:1"}})
	defer s.Close()
	s.SetLeader(1)
	c, err := client.New(s.ClientOptions())
	require.NoError(t, err)
	defer c.Close(t.Context())
	_, ok, err := c.Acquire(t.Context(), "key", client.AcquireOptions{Lease: time.Minute})
	require.NoError(t, err)
	require.True(t, ok)
}

func TestInvalidOptions(t *testing.T) {
	for text, o := range map[string]clienttest.Options{
		"2 nodes, 1 addresses":                   {Nodes: 2, Addrs: []string{"a:1"}},
		"Addrs with TCP needs Listeners":         {TCP: true, Addrs: []string{"a:1"}},
		`address "a:1" is malformed or repeated`: {Addrs: []string{"a:1", "a:1"}},
		"-1 nodes":                               {Nodes: -1},
		`unknown violation "double_grant"`:       {Violation: "double_grant"},
	} {
		require.PanicsWithValue(t, "clienttest: invalid options: "+text, func() { clienttest.New(o) })
	}
}
