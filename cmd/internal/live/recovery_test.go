package live

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/wire03"
)

// A buggyClient is a correct client with one of several bugs, which lasts until it is fixed.
type buggyClient struct {
	lockClient
	acquires model.Outcome // if set, acquires return this without being sent
	releases model.Outcome // likewise for releases
	lost     int           // number of calls that never return
	blocked  chan struct{} // if set, close waits for this
	fixed    atomic.Bool
}

func (c *buggyClient) acquire(
	ctx context.Context, key string, wait, lease time.Duration,
) (model.Outcome, *grant, error) {
	if c.acquires != 0 && !c.fixed.Load() {
		return c.acquires, nil, nil
	}
	outcome, g, err := c.lockClient.acquire(ctx, key, wait, lease)
	if g != nil && c.releases != 0 {
		g.release = func() (model.Outcome, uint8) { return c.releases, 2 }
	}
	return outcome, g, err
}

func (c *buggyClient) openCalls() int { return c.lost + c.lockClient.openCalls() }

func (c *buggyClient) close() {
	if c.blocked != nil {
		<-c.blocked
	}
	c.lockClient.close()
}

// recordWith records a short run in which the second client is buggy.
func recordWith(ctx context.Context, t *testing.T, o Options, buggy *buggyClient) (*Result, error) {
	o.OpsMax, o.replyTimeout, o.Progress = 20, 5*time.Second, func(int, int) {}
	clients, err := newClients(&o)
	require.NoError(t, err)
	buggy.lockClient, clients[1] = clients[1], buggy
	return record(ctx, &o, clients)
}

func TestStuckClient(t *testing.T) {
	for want, buggy := range map[string]*buggyClient{
		"acquiring a free key returned not-sent":       {acquires: model.NotSent},
		"acquiring a free key returned busy":           {acquires: model.Busy},
		"releasing a new grant returned not-found":     {releases: model.NotFound},
		"releasing a new grant returned indeterminate": {releases: model.Indeterminate},
		"acquiring a key that it had just released":    {releases: model.Released},
		"1 of its calls did not return":                {lost: 1},
	} {
		inBubble(t, want, 1, func(t *testing.T, _ *clienttest.Server, o Options) {
			r, err := recordWith(t.Context(), t, o, buggy)
			require.ErrorIs(t, err, ErrStuck)
			require.ErrorContains(t, err, "client 1: "+want)
			require.NotContains(t, err.Error(), "client 0")
			require.Nil(t, r.Outage)
		})
	}

	inBubble(t, "close hangs", 1, func(t *testing.T, _ *clienttest.Server, o Options) {
		buggy := &buggyClient{blocked: make(chan struct{})}
		defer close(buggy.blocked)
		_, err := recordWith(t.Context(), t, o, buggy)
		require.ErrorIs(t, err, ErrStuck)
	})
}

func TestClientIsNotBlamed(t *testing.T) {
	inBubble(t, "long backoff", 1, func(t *testing.T, _ *clienttest.Server, o Options) {
		buggy := &buggyClient{acquires: model.NotSent}
		time.AfterFunc(longestTimeout(), func() { buggy.fixed.Store(true) })
		r, err := recordWith(t.Context(), t, o, buggy)
		require.NoError(t, err)
		require.Nil(t, r.Outage)
	})

	inBubble(t, "outage during the wait", 1, func(t *testing.T, server *clienttest.Server, o Options) {
		time.AfterFunc(20*time.Second, server.Close)
		r, err := recordWith(t.Context(), t, o, &buggyClient{acquires: model.NotSent})
		require.NoError(t, err)
		require.NotNil(t, r.Outage)
	})

	inBubble(t, "interrupt", 1, func(t *testing.T, _ *clienttest.Server, o Options) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		r, err := recordWith(ctx, t, o, &buggyClient{acquires: model.NotSent})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, ErrStuck)
		require.Nil(t, r.Outage)
	})
}

// A timingOutConn turns every grant into timed-out. It relies on each read returning whole frames.
type timingOutConn struct{ net.Conn }

func (c timingOutConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	var m wire.Message
	if size, _ := wire03.ParseReply(b[:n], &m); size == n && m.Op == wire.OpGranted {
		const tokenSize = 8
		n = copy(b, append([]byte{'T'}, b[1+tokenSize:n]...))
	}
	return n, err
}

func TestServiceMustGrantAnUnusedKey(t *testing.T) {
	inBubble(t, "timed out", 1, func(t *testing.T, _ *clienttest.Server, o Options) {
		dial := o.Client.Dial
		o.Client.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			return timingOutConn{conn}, err
		}
		o.replyTimeout = 5 * time.Second
		_, err := awaitReply(t.Context(), &o)
		require.ErrorContains(t, err, "acquiring an unused key returned timed-out")
	})
}
