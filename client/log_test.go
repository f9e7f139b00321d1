package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

// A logged is a client of three nodes whose log is kept at slog's default level.
type logged struct {
	*clienttest.Server
	client *client.Client
	addrs  []string
	down   [3]atomic.Bool // the node refuses dials

	ignoresRequests, ignoresChecks atomic.Bool // see socket

	mu  sync.Mutex
	log strings.Builder
}

// A socket is a connection to a node that can ignore what follows the handshake. Such a write still succeeds, as it
// does when the kernel buffers it. In contrast, a write to a stalled node of clienttest blocks.
type socket struct {
	net.Conn
	logged *logged
	writes int
}

func (s *socket) Write(data []byte) (int, error) {
	ignores := &s.logged.ignoresRequests
	if string(data) == leaderCheck(wire.OpRelease) {
		ignores = &s.logged.ignoresChecks
	}
	s.writes++
	if s.writes > 1 && ignores.Load() {
		return len(data), nil
	}
	return s.Conn.Write(data)
}

func withLog(t *testing.T, test func(t *testing.T, l *logged)) {
	synctest.Test(t, func(t *testing.T) {
		l := &logged{Server: clienttest.New(clienttest.Options{Nodes: 3})}
		t.Cleanup(l.Close)
		o := l.ClientOptions()
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			for node := range l.down {
				if l.down[node].Load() && addr == l.addrs[node] {
					return nil, errors.New("connection refused")
				}
			}
			conn, err := dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return &socket{Conn: conn, logged: l}, nil
		}
		o.Grace, o.Logger = 0, slog.New(slog.NewTextHandler(l, nil))
		l.addrs, l.client = o.Addrs, start(t, o)
		require.NoError(t, l.do(time.Hour))
		require.Empty(t, l.take())
		test(t, l)
	})
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(p)
}

// take returns what was logged since the last call.
func (l *logged) take() string {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.log.Reset()
	return l.log.String()
}

// do calls Do with the shortest wait and the given timeout.
func (l *logged) do(timeout time.Duration) error { return l.doWithin(0, timeout) }

func (l *logged) doWithin(wait, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(background, timeout)
	defer cancel()
	nothing := func(context.Context, *client.Grant) error { return nil }
	_, err := l.client.Do(ctx, "key", within(wait), nothing)
	return err
}

// requireRecovery checks that the log's last record, and no other, says that the given node serves the client.
func (l *logged) requireRecovery(t *testing.T, log string, node int) {
	t.Helper()
	require.Equal(t, 1, strings.Count(log, "leader available"), log)
	require.True(t, strings.HasSuffix(log, `level=INFO msg="leader available" addr=`+l.addrs[node]+"\n"), log)
}

func TestOutageWarnsOnce(t *testing.T) {
	stall := func(stage clienttest.Stall) func(*logged, bool) {
		return func(l *logged, on bool) {
			if on {
				l.SetStall(0, stage)
			} else {
				l.SetStall(0, clienttest.NoStall)
			}
		}
	}
	outages := map[string]func(l *logged, on bool){
		"no leader": func(l *logged, on bool) {
			if on {
				l.SetLeader(-1)
			} else {
				l.SetLeader(0)
			}
		},
		"the leader is down": func(l *logged, on bool) {
			l.down[0].Store(on)
			l.SetLeader(1) // This closes the client's connection.
			l.SetLeader(0)
		},
		"the leader is frozen":             stall(clienttest.BeforeChallenge),
		"the leader passes only the check": stall(clienttest.AfterHandshake),
		"the leader answers only checks":   func(l *logged, on bool) { l.ignoresRequests.Store(on) },
		"the leader answers nothing": func(l *logged, on bool) {
			l.ignoresRequests.Store(on)
			l.ignoresChecks.Store(on)
		},
	}
	callers := []struct{ wait, timeout time.Duration }{
		{0, 200 * time.Millisecond},
		{0, time.Hour},
		{defaults.ConnectTimeout * 7 / 10, time.Hour},
		{defaults.ConnectTimeout * 3, time.Hour},
		{defaults.ConnectTimeout * 30, time.Hour},
	}
	for name, set := range outages {
		t.Run(name+"/only a release whose call has returned", func(t *testing.T) {
			withLog(t, func(t *testing.T, l *logged) {
				g, _, _ := l.client.Acquire(background, "job", client.AcquireOptions{Lease: time.Hour})
				set(l, true)
				_, err := g.Release(timeout(t, time.Millisecond))
				require.ErrorIs(t, err, client.ErrIndeterminate)
				time.Sleep(2 * defaults.ConnectTimeout)
				require.Equal(t, 1, strings.Count(l.take(), `level=WARN msg="leader unavailable"`))
			})
		})
		for _, caller := range callers {
			t.Run(fmt.Sprintf("%s/wait=%v,timeout=%v", name, caller.wait, caller.timeout), func(t *testing.T) {
				withLog(t, func(t *testing.T, l *logged) {
					set(l, true)
					failFor := func(d time.Duration) {
						for began := time.Now(); time.Since(began) < d; time.Sleep(time.Second) {
							require.Error(t, l.doWithin(caller.wait, caller.timeout))
						}
					}
					failFor(2 * (defaults.ConnectTimeout + caller.wait))
					log := l.take()
					require.Equal(t, 1, strings.Count(log, `level=WARN msg="leader unavailable"`), log)
					require.NotContains(t, log, "leader available")

					failFor(time.Minute)
					// By now, every node has failed in every way that it can.
					require.NotRegexp(t, "leader (un)?available", l.take())
					failFor(10 * time.Minute)
					require.Empty(t, l.take())

					set(l, false)
					for range 5 {
						l.do(time.Hour) // The first may still meet the outage.
					}
					l.requireRecovery(t, l.take(), 0)
				})
			})
		}
	}
}

func TestOneLongWaitWarnsAndRecovers(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		_, _, err := l.client.Acquire(background, "ledger", client.AcquireOptions{Lease: time.Hour})
		require.NoError(t, err)
		l.SetLeader(-1)
		synctest.Wait()
		go l.client.Acquire(background, "ledger", within(time.Hour))
		time.Sleep(defaults.ConnectTimeout - time.Millisecond)
		require.NotContains(t, l.take(), "WARN")
		time.Sleep(defaults.ConnectTimeout)
		require.Contains(t, l.take(), "leader unavailable")

		l.SetLeader(0)
		time.Sleep(3 * defaults.ConnectTimeout)
		l.requireRecovery(t, l.take(), 0)
	})
}

// The first reply becomes overdue just before the new connection has been up for ConnectTimeout.
func TestMuteLeaderDoesNotEndAnElection(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		l.ignoresRequests.Store(true)
		l.SetLeader(2)
		synctest.Wait()
		require.Error(t, l.doWithin(defaults.ConnectTimeout-defaults.Grace-time.Second, time.Hour))
		time.Sleep(time.Minute)
		require.NotContains(t, l.take(), "leader available")
	})
}

// Each call gives up before the service replies that the lock is still held.
func TestReplyToExpiredCallIsRecovery(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		acquire(t, l.client, "key")
		l.ignoresRequests.Store(true)
		for range 10 {
			require.Error(t, l.do(time.Hour))
		}
		require.Contains(t, l.take(), "leader unavailable")

		l.ignoresRequests.Store(false)
		for range 50 {
			require.Error(t, l.do(200*time.Millisecond))
		}
		l.requireRecovery(t, l.take(), 0)
	})
}

// A reply ends an outage, even if the same read ends the connection.
func TestLastReplyOfAConnectionIsRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		c, log := startAgainst(t, afterDigest(func(conn net.Conn) {
			if dials.Add(1) > 1 {
				var m wire.Message
				wire.ParseRequest(exchange(conn, leaderCheck(wire.OpNotFound)), &m)
				sends(frame(fmt.Sprint("busy ledger, owner ", m.Owner)) + frame("error no_leader"))(conn)
			}
		}), nil)
		require.ErrorIs(t, try(c, time.Second), client.ErrBusy)
		require.NoError(t, c.Close(background))
		require.Contains(t, log.String(), `msg="leader available"`)
	})
}

// The replacement of a frozen leader keeps a call queued for a long time, and then steps down.
func TestLongWaitAfterFailoverIsNoWarning(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		_, _, err := l.client.Acquire(background, "key", client.AcquireOptions{Lease: time.Hour})
		require.NoError(t, err)
		l.ignoresRequests.Store(true)
		require.Error(t, l.do(time.Hour))
		time.Sleep(defaults.ReplyStall)
		l.ignoresRequests.Store(false)

		time.AfterFunc(10*time.Minute, func() { l.SetLeader(-1) })
		require.Error(t, l.doWithin(20*time.Minute, time.Hour))
		require.NotContains(t, l.take(), "WARN")
	})
}

// A standby waits for a held lock for hours. Now and then its connection dies, and the next one works.
func TestRareSilencesAreNoWarning(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		_, _, err := l.client.Acquire(background, "key", client.AcquireOptions{Lease: 18 * time.Hour})
		require.NoError(t, err)
		for range 10 {
			time.AfterFunc(30*time.Minute, func() { l.ignoresChecks.Store(true) })
			require.ErrorIs(t, l.doWithin(time.Hour, time.Hour), client.ErrIndeterminate)
			l.ignoresChecks.Store(false)
		}
		require.NotContains(t, l.take(), "WARN")
	})
}

func TestNewLeaderIsNoWarning(t *testing.T) {
	for name, change := range map[string]func(l *logged){
		"at once": func(l *logged) { l.SetLeader(2) },
		"after an election": func(l *logged) {
			l.SetLeader(-1)
			time.AfterFunc(3*time.Second, func() { l.SetLeader(2) })
		},
		"after a crash": func(l *logged) {
			l.down[0].Store(true)
			l.SetLeader(-1)
			time.AfterFunc(3*time.Second, func() { l.SetLeader(2) })
		},
		"an hour after another election": func(l *logged) {
			l.SetLeader(-1)
			l.do(time.Second)
			time.Sleep(time.Hour)
			time.AfterFunc(3*time.Second, func() { l.SetLeader(2) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLog(t, func(t *testing.T, l *logged) {
				time.Sleep(time.Hour)
				change(l)
				synctest.Wait()
				require.NoError(t, l.do(time.Hour))
				log := l.take()
				require.NotContains(t, log, "WARN")
				require.LessOrEqual(t, strings.Count(log, "connection ended"), 2*len(l.addrs), log)
				l.requireRecovery(t, log, 2)
			})
		})
	}
}

func TestCancellationIsNoRecovery(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		l.SetStall(0, clienttest.AfterHandshake)
		for range 5 {
			for range 10 {
				require.Error(t, l.do(time.Hour))
			}
			ctx, cancel := context.WithCancel(background)
			time.AfterFunc(2*time.Second, cancel)
			l.client.Acquire(ctx, "key", minute)
		}
		log := l.take()
		require.Equal(t, 1, strings.Count(log, "leader unavailable"), log)
		require.NotContains(t, log, "leader available")
	})
}

// Every connection ends with a cancellation, after a reply has become overdue on it.
func TestCancellationDoesNotHideOverdueReplies(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		l.ignoresRequests.Store(true)
		for range 10 {
			require.Error(t, l.do(time.Hour))
			ctx, cancel := context.WithCancel(background)
			time.AfterFunc(defaults.ReplyStall/2, cancel)
			l.client.Acquire(ctx, "key", minute)
		}
		require.Equal(t, 1, strings.Count(l.take(), "leader unavailable"))
	})
}

func TestEndlessRedirectsAreAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New(clienttest.Options{Nodes: 2})
		t.Cleanup(s.Close)
		o := s.ClientOptions()
		o.Addrs = o.Addrs[1:] // without the leader
		warnings := logWarnings(&o)
		c := start(t, o)
		go c.Acquire(background, "key", within(time.Hour))
		time.Sleep(2 * defaults.ConnectTimeout)
		require.NoError(t, c.Close(background))
		require.Contains(t, warnings.String(), "leader unavailable")
	})
}

// Callers that keep giving up on a held lock get no reply for a long time, although the service works.
func TestImpatientCallersAreNoOutage(t *testing.T) {
	withLog(t, func(t *testing.T, l *logged) {
		_, _, err := l.client.Acquire(background, "key", client.AcquireOptions{Lease: time.Hour})
		require.NoError(t, err)
		for range 100 {
			ctx, cancel := context.WithCancel(background)
			time.AfterFunc(500*time.Millisecond, cancel)
			_, _, err := l.client.Acquire(ctx, "key", minute)
			require.ErrorIs(t, err, client.ErrIndeterminate)
			require.Error(t, l.do(time.Microsecond))
		}
		require.Empty(t, l.take())
	})
}
