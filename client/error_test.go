package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

// Common prefixes of error messages.
const (
	notSent        = `client: acquire "ledger": not sent: `
	indeterminate  = `client: acquire "ledger": indeterminate, the lock may be held until its lease ends: `
	notReleased    = `client: release "ledger": not sent, the lock may be held until its lease ends: `
	releaseInDoubt = `client: release "ledger": indeterminate, the lock may be held until its lease ends: `
)

// Explanations that several tests expect.
const (
	noReplyDue = "no reply from node-0:1 was due yet, as the request may be queued"
	withdrew   = "the client closed the connection to node-0:1 to withdraw cancelled acquires"
)

// nodeFailures pairs each misbehaviour of a node with the error that the caller should get.
var nodeFailures = []struct {
	node   func(net.Conn) // if nil, connections are refused
	tls    *tls.Config
	text   string
	reason error
}{
	{nil, nil, notSent + "timed out: cannot connect to n1:1: connection refused", client.ErrConnection},
	{silent, &tls.Config{}, notSent + "timed out: n1:1 has not completed the TLS handshake", client.ErrConnection},
	{sends(challenge), &tls.Config{}, notSent + "timed out: cannot connect to n1:1: the node does not speak TLS",
		client.ErrConnection},
	{func(c net.Conn) { c.Read(make([]byte, 4096)) }, &tls.Config{},
		notSent + "timed out: cannot connect to n1:1: the node closed it", client.ErrConnection},
	{hangUp, nil,
		notSent + "timed out: the connection to n1:1 failed: the node closed it without a challenge; does it need TLS?",
		client.ErrConnection},
	{silent, nil, notSent + "timed out: n1:1 has not sent a challenge; does it need TLS?", client.ErrConnection},
	{sends("nonce"), nil, notSent + "timed out: n1:1 has sent bytes that are not a complete wire 0.3 challenge",
		client.ErrConnection},
	{func(c net.Conn) { io.WriteString(c, "nonce") }, nil, notSent + "timed out: the connection to n1:1 failed: " +
		"the node closed it after bytes that are not a complete wire 0.3 challenge", client.ErrConnection},
	{sends("SSH-2.0-server\r\n"), nil, notSent + "timed out: " + invalidReply, client.ErrConnection},

	{afterDigest(silent), nil, notSent + "timed out: n1:1 has not completed the handshake", client.ErrConnection},
	{afterDigest(hangUp), nil, notSent + "timed out: the connection to n1:1 failed: the node closed it",
		client.ErrConnection},
	{afterDigest(sends(frame("error auth_failed"))), nil,
		notSent + "n1:1 says that authentication failed: see Options.Secret", client.ErrAuthFailed},
	{afterDigest(sends(frame("error no_leader"))), nil, notSent + "timed out: n1:1 says that there is no leader",
		client.ErrNoLeader},
	{afterDigest(sends(frame("error not_active"))), nil,
		notSent + "timed out: n1:1 says that it is not active, as when it starts or stops", client.ErrNoLeader},
	{afterDigest(sends(frame("error secret," + digest))), nil, notSent + "timed out: " + invalidReply,
		client.ErrConnection},
	{afterDigest(sends(frame("moved n1:1"))), nil, notSent + "timed out: n1:1 is not the leader", client.ErrNoLeader},
	{afterDigest(sends(frame("moved N1:1"))), nil,
		notSent + `timed out: n1:1 says that the leader is "N1:1", but the configured addresses are ["n1:1"]`,
		client.ErrNotConfigured},

	{afterRequest(silent), nil, indeterminate + "timed out: n1:1 has not answered", context.DeadlineExceeded},
	{afterRequest(sends(frame("error auth_failed"))), nil,
		indeterminate + "n1:1 says that authentication failed: see Options.Secret", client.ErrAuthFailed},
	{afterRequest(sends("HTTP/1.1 400 Bad Request\r\n\r\n")), nil, indeterminate + invalidReply, client.ErrConnection},
	{afterRequest(sends(frame("released ledger, token 1"))), nil,
		indeterminate + "n1:1 sent a reply that matches no request; are client and service compatible?",
		client.ErrConnection},
}

const invalidReply = "n1:1 sent an invalid reply: is it a node of the service, and does it speak wire 0.3?"

// startAgainst returns a client of one node, and its log. If node is nil, connections are refused.
func startAgainst(t *testing.T, node func(net.Conn), config *tls.Config) (*client.Client, *bytes.Buffer) {
	network := clienttest.NewNetwork(nil)
	if node != nil {
		listener := network.Listen("n1:1")
		t.Cleanup(func() { listener.Close() })
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go func() { defer conn.Close(); node(conn) }()
			}
		}()
	}
	var log bytes.Buffer
	return start(t, client.Options{Addrs: []string{"n1:1"}, Secret: "secret", Dial: network.Dial,
		TLS: config, Logger: slog.New(slog.NewTextHandler(&log, nil))}), &log
}

func TestNodeFailures(t *testing.T) {
	for _, tc := range nodeFailures {
		synctest.Test(t, func(t *testing.T) {
			c, log := startAgainst(t, tc.node, tc.tls)
			err := try(c, time.Second)
			require.EqualError(t, err, tc.text)
			require.Equal(t, strings.Contains(tc.text, "timed out"), errors.Is(err, context.DeadlineExceeded))
			e, _ := errors.AsType[*client.Error](err)
			require.Equal(t, tc.reason, e.Reason)
			require.Equal(t, "n1:1", e.Addr)
			require.NoError(t, c.Close(background)) // nothing is logged after this
			if tc.reason == client.ErrNotConfigured {
				require.Contains(t, log.String(), `level=WARN msg="connection ended"`)
				require.Contains(t, log.String(), `the leader is \"N1:1\", but the configured addresses are [\"n1:1\"]`)
			}
			require.NotContains(t, log.String(), "secret")
			require.NotContains(t, log.String(), digest)
		})
	}
}

// A node that hangs up without a byte is probably misconfigured. One that does so later may only be restarting.
func TestHangUpBeforeTheChallengeWarns(t *testing.T) {
	for level, node := range map[string]func(net.Conn){"WARN": hangUp, "INFO": afterDigest(hangUp)} {
		synctest.Test(t, func(t *testing.T) {
			c, log := startAgainst(t, node, nil)
			require.Error(t, try(c, time.Second))
			require.NoError(t, c.Close(background))
			require.Equal(t, 1, strings.Count(log.String(), "connection ended"), log)
			require.Contains(t, log.String(), "level="+level+` msg="connection ended"`)
		})
	}
}

// A context is not blamed for a short wait if it has no deadline, or if a clock that runs 0.1% fast explains it.
func TestWaitThatNoDeadlineShortened(t *testing.T) {
	for took, hasDeadline := range map[time.Duration]bool{0: false, 999 * time.Millisecond: true, time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := startAgainst(t, afterDigest(func(conn net.Conn) {
				var m wire.Message
				wire.ParseRequest(exchange(conn, leaderCheck(wire.OpNotFound)), &m)
				time.Sleep(took)
				sends(frame(fmt.Sprint("timed-out ledger, owner ", m.Owner)))(conn)
			}), nil)
			ctx := background
			if hasDeadline {
				ctx = timeout(t, time.Hour)
			}
			_, err := c.Do(ctx, "ledger", within(time.Second), nothing)
			require.EqualError(t, err, `client: acquire "ledger": the lock was held for the whole wait`)
		})
	}
}

// An authentication failure on an idle connection is reported to the next request that cannot be sent.
func TestAuthFailureWhileIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := clienttest.NewNetwork(nil)
		listener := network.Listen("n1:1")
		defer listener.Close()
		go func() {
			conn, _ := listener.Accept()
			defer conn.Close()
			exchange(conn, challenge)
			var m wire.Message
			wire.ParseRequest(exchange(conn, leaderCheck(wire.OpNotFound)), &m)
			io.WriteString(conn, frame(fmt.Sprint("busy ledger, owner ", m.Owner)))
			time.Sleep(time.Second)
			io.WriteString(conn, frame("error auth_failed"))
		}()
		c := start(t, client.Options{Addrs: []string{"n1:1"}, Secret: "secret", Dial: network.Dial})
		require.ErrorIs(t, try(c, time.Second), client.ErrBusy)
		time.Sleep(time.Second)
		synctest.Wait()
		_, _, err := c.Acquire(timeout(t, time.Millisecond), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: n1:1 says that authentication failed: see Options.Secret")
	})
}

// A wrong secret remains the reason for a failure while the next handshake is in progress.
func TestWrongSecret(t *testing.T) {
	wrong := func(o *client.Options) { o.Secret = "wrong" }
	inBubble(t, wrong, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetStall(1, clienttest.AfterChallenge)
		_, _, err := c.Acquire(timeout(t, defaults.Backoff.Auth.Base+time.Millisecond), "ledger", minute)
		require.EqualError(t, err, notSent+"timed out: node-0:1 says that authentication failed: see Options.Secret")
		require.ErrorIs(t, err, client.ErrAuthFailed)
		require.EqualValues(t, 2, c.Stats().Dials)
	})
}

// Once the leader is found, the redirect that led to it explains no error.
func TestProofClearsFailure(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		s.SetLeader(1)
		acquire(t, c, "ledger")
		s.Network.HoldReplies(true)
		require.EqualError(t, try(c, 0), indeterminate+"timed out: node-1:1 has not answered")
	})
}

// held is a fixture in which the client holds the lock "ledger".
type held struct {
	server *clienttest.Server
	client *client.Client
	grant  *client.Grant
}

var (
	background    = context.Background()
	canceled, end = context.WithCancelCause(background)
)

func init() { end(io.EOF) }

// try acquires "ledger" with a background context and returns the error.
func try(c *client.Client, wait time.Duration) error {
	_, _, err := c.Acquire(background, "ledger", within(wait))
	return err
}

// interrupted starts an acquire and calls do one second into its wait.
func (h *held) interrupted(do func()) error {
	time.AfterFunc(time.Second, do)
	return try(h.client, time.Minute)
}

func (h *held) acquire(ctx context.Context) error {
	_, _, err := h.client.Acquire(ctx, "ledger", minute)
	return err
}

func (h *held) release(ctx context.Context) error {
	_, err := h.grant.Release(ctx)
	return err
}

// failures lists ways to make a request fail, each with the expected message and the errors that it must match.
var failures = []struct {
	text  string
	is    []error
	cause func(h *held) error
}{
	{notSent + "context canceled: EOF", []error{client.ErrNotSent, context.Canceled, io.EOF},
		func(h *held) error { return h.acquire(canceled) }},
	{notSent + "the client is closed", []error{client.ErrNotSent, client.ErrClosed},
		func(h *held) error { h.client.Close(background); return try(h.client, time.Minute) }},
	{notSent + "too many pending requests: see Options.MaxAcquires", []error{client.ErrNotSent, client.ErrFull},
		func(h *held) error {
			for range 2 {
				go try(h.client, time.Second)
			}
			synctest.Wait()
			return try(h.client, time.Minute)
		}},
	{indeterminate + "context canceled: " + noReplyDue, []error{client.ErrIndeterminate, context.Canceled},
		func(h *held) error {
			ctx, cancel := context.WithCancel(background)
			time.AfterFunc(time.Second, cancel)
			return h.acquire(ctx)
		}},
	{indeterminate + withdrew, []error{client.ErrIndeterminate, client.ErrConnection},
		func(h *held) error {
			ctx, cancel := context.WithCancel(background)
			go h.acquire(ctx)
			return h.interrupted(cancel)
		}},
	{indeterminate + "node-0:1 did not answer a request in time",
		[]error{client.ErrIndeterminate, client.ErrConnection},
		func(h *held) error {
			h.server.Network.HoldReplies(true)
			go try(h.client, time.Second)
			return try(h.client, time.Minute)
		}},
	{indeterminate + "the connection to node-0:1 failed: the node closed it",
		[]error{client.ErrIndeterminate, client.ErrConnection},
		func(h *held) error { return h.interrupted(h.server.Close) }},
	{indeterminate + "node-0:1 is not the leader",
		[]error{client.ErrIndeterminate, client.ErrNoLeader},
		func(h *held) error { return h.interrupted(func() { h.server.SetLeader(1) }) }},
	{indeterminate + "the connection to node-0:1 failed: broken pipe",
		[]error{client.ErrIndeterminate, client.ErrConnection},
		func(h *held) error { h.server.Network.FailWrite(5, 5); return try(h.client, time.Minute) }},
	{indeterminate + "the client is closed", []error{client.ErrIndeterminate, client.ErrClosed},
		func(h *held) error { return h.interrupted(func() { h.client.Close(background) }) }},
	{`client: acquire "ledger": busy: the service or the queue for the key is full; try again later`,
		[]error{client.ErrBusy},
		func(h *held) error { h.server.SetFull(true); return try(h.client, time.Minute) }},
	{`client: acquire "ledger": the lock was held for the whole wait`, []error{client.ErrHeld},
		func(h *held) error {
			_, err := h.client.Do(background, "ledger", within(time.Second), nothing)
			return err
		}},
	{`client: acquire "ledger": the lock was held for the whole wait: ` +
		"the context's deadline shortened the wait from 1m0s to 3s", []error{client.ErrHeld},
		func(h *held) error {
			ctx, cancel := context.WithTimeout(background, 3500*time.Millisecond)
			defer cancel()
			_, err := h.client.Do(ctx, "ledger", minute, nothing)
			return err
		}},
	{notSent + "context canceled: node-0:1 has not answered", []error{client.ErrNotSent, context.Canceled},
		func(h *held) error {
			h.server.Network.HoldReplies(true)
			try(h.client, time.Second) // An overdue reply holds new acquires back.
			return h.acquire(cancelledAfter(time.Millisecond))
		}},
	{indeterminate + "timed out: " + noReplyDue, []error{client.ErrIndeterminate, context.DeadlineExceeded},
		func(h *held) error {
			ctx, cancel := context.WithTimeout(background, 500*time.Millisecond)
			defer cancel()
			return h.acquire(ctx)
		}},
	{notReleased + "the client is closed", []error{client.ErrNotSent, client.ErrClosed},
		func(h *held) error { h.client.Close(background); return h.release(background) }},
	{releaseInDoubt + "timed out: cannot connect to node-0:1: connection refused",
		[]error{client.ErrIndeterminate, client.ErrConnection, context.DeadlineExceeded},
		func(h *held) error { h.server.Close(); return h.release(background) }},
	{releaseInDoubt + "timed out: node-0:1 has not answered", []error{client.ErrIndeterminate, context.DeadlineExceeded},
		func(h *held) error {
			h.server.Network.HoldReplies(true)
			ctx, cancel := context.WithTimeout(background, time.Millisecond)
			defer cancel()
			return h.release(ctx)
		}},
	{"client: close: stopped waiting for shutdown to finish: context canceled: EOF",
		[]error{context.Canceled, io.EOF},
		func(h *held) error {
			h.server.Network.SetFaults(clienttest.Faults{CloseDelay: time.Second})
			ctx, cancel := context.WithCancelCause(background)
			time.AfterFunc(time.Millisecond, func() { cancel(io.EOF) })
			return h.client.Close(ctx)
		}},
}

func TestFailures(t *testing.T) {
	all := []error{client.ErrBusy, client.ErrNotSent, client.ErrIndeterminate, client.ErrHeld, client.ErrFull,
		client.ErrClosed, client.ErrAuthFailed, client.ErrNoLeader, client.ErrNotConfigured, client.ErrConnection,
		context.Canceled, context.DeadlineExceeded, io.EOF}
	for _, tc := range failures {
		change := func(o *client.Options) {
			o.MaxAcquires = 2
			if strings.Contains(tc.text, "cannot connect") {
				o.Addrs = o.Addrs[:1]
			}
		}
		inBubble(t, change, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			err := tc.cause(&held{server: s, client: c, grant: acquire(t, c, "ledger")})
			require.EqualError(t, err, tc.text)
			for _, target := range all {
				require.Equal(t, slices.Contains(tc.is, target), errors.Is(err, target), "%s: %v", tc.text, target)
			}
		})
	}
}
