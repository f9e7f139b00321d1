package client

// These tests cover what a test through the API cannot see or arrange.

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// idleLoop returns a loop that is not running.
func idleLoop(t *testing.T, o Options) *loop {
	core := demux.Options{Addrs: []string{"n1:1"}}
	machine, err := demux.New(core)
	require.NoError(t, err)
	return newLoop(&o, core, machine)
}

// The compiler accepts a table that lacks a reason, and the client would then log an empty error or redial at once.
func TestEveryReasonHasTextAndBackoff(t *testing.T) {
	defaults, _ := demux.Options{}.WithDefaults() // The only error is that it has no address.
	for reason := demux.ReasonNone + 1; int(reason) < demux.NumReasons; reason++ {
		hasText := failures[reason].text != "" && failures[reason].reason != nil
		hasClass := defaults.Backoff.After(reason) != demux.Backoff{}
		require.True(t, hasText && hasClass, "the close reason %q needs a text and an error in failures "+
			"(client/failure.go; found: %t), and a class in backoffClass (client/demux/backoff.go; found: %t)",
			reason, hasText, hasClass)
	}
}

// A call that fails at its deadline has timed out, even if its context is not done yet. An earlier one has not.
func TestDeadlineDecidesTimeout(t *testing.T) {
	for deadline, timedOut := range map[time.Duration]bool{time.Second: true, time.Second + 1: false} {
		synctest.Test(t, func(t *testing.T) {
			l := idleLoop(t, Options{})
			l.history.last = &failures[demux.ReasonLost]
			pending := newCall()
			pending.in.Deadline = demux.Time(deadline)
			l.calls.put(1, pending)

			time.Sleep(time.Second)
			l.complete(&demux.Effect{Op: 1, Outcome: demux.Indeterminate})
			err := new(Client).newError(context.Background(), "acquire", "k", &pending.result)
			require.Equal(t, timedOut, err.waitErr == context.DeadlineExceeded)
		})
	}
}

func TestLostReleaseIsNotATimeout(t *testing.T) {
	r := result{Outcome: demux.Indeterminate, failure: &failures[demux.ReasonLost]}
	require.NotErrorIs(t, new(Client).newError(context.Background(), "release", "k", &r), context.DeadlineExceeded)
}

// Only a connection that exists and has not failed is still waited for.
func TestNothingToExplain(t *testing.T) {
	l := idleLoop(t, Options{})
	require.Nil(t, l.explain())
	require.ErrorContains(t, l.unreleased(&demux.Effect{Unreleased: 1}), "no release of it was answered in time")
	l.current = &conn{loop: l, failure: &failures[demux.ReasonLost]}
	require.Nil(t, l.explain())
}

// A connection is in use if a call or a release without a call waits for it, so its loss explains their failure.
func TestLossOfAConnectionInUse(t *testing.T) {
	for _, tc := range []struct{ hasCall, hasRelease bool }{{true, false}, {false, true}, {true, true}} {
		l := idleLoop(t, Options{})
		if tc.hasCall {
			l.calls.put(1, newCall())
		}
		if tc.hasRelease {
			l.releasing.put(grantID{"k", 7}, new(Grant))
		}
		l.fail(newConn(l, 1, "n1:1"), demux.ReasonLost, nil, nil)
		require.NotNil(t, l.explain(), "%+v", tc)
	}
}

// While the leader is unreachable, an error quotes its latest failure, not its first or another node's.
func TestLatestFailureOfTheLeader(t *testing.T) {
	l := idleLoop(t, Options{Addrs: []string{"n1:1", "n2:1"}})
	l.calls.put(1, newCall())
	l.fail(newConn(l, 1, "n1:1"), demux.ReasonLost, nil, errors.New("refused"))
	l.fail(newConn(l, 2, "n1:1"), demux.ReasonLost, nil, errors.New("unreachable"))
	l.fail(newConn(l, 3, "n2:1"), demux.ReasonMoved, []byte("n1:1"), nil)
	require.Equal(t, "the connection to n1:1 failed: unreachable", l.explain().text)
}

// Only the end of the stream shows that the node closed the connection.
func TestNetworkErrorAfterPartOfAChallenge(t *testing.T) {
	l := idleLoop(t, Options{})
	c := newConn(l, 1, "n1:1")
	c.received = true
	l.fail(c, demux.ReasonLost, nil, errors.New("reset"))
	require.Equal(t, "the connection to n1:1 failed: reset", c.failure.text)
}

// What a "not found" means depends on the grant's earlier releases (rule resent-n).
func TestNotFoundAfterEarlierReleases(t *testing.T) {
	givenUp := demux.Effect{Outcome: demux.Indeterminate}
	refused := demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseFull}
	for want, earlier := range map[Ending][]demux.Effect{
		Lost:     {refused},
		Gone:     {givenUp, refused},
		Released: {{Outcome: demux.Released}},
	} {
		var g Grant
		for _, e := range append(earlier, demux.Effect{Outcome: demux.NotFound}) {
			g.settle(&e)
		}
		require.Equal(t, want, g.knownEnding())
	}
}

func TestTLSIsNotSuggestedIfOn(t *testing.T) {
	o := Options{TLS: &tls.Config{}}
	require.Contains(t, o.String(), "TLS: true")
	silent := conn{loop: idleLoop(t, o), opened: true}
	silent.progress.connected.Store(true)
	require.NotContains(t, silent.waitingFor(), "TLS")
}

// If the core took the write for a success, it could start another on a connection that has ended.
func TestEndOfConnectionFailsItsWrite(t *testing.T) {
	l := idleLoop(t, Options{})
	var inputs []demux.Input
	l.hooks.Step = func(_ *demux.Machine, _ demux.Time, in *demux.Input, _ []demux.Effect) {
		inputs = append(inputs, *in)
	}
	c := newConn(l, 1, "n1:1")
	c.writing, c.writeBuf = true, []byte("abc")
	l.endConn(c, io.EOF)
	require.Equal(t, demux.Input{Kind: demux.InputWrote, Gen: 1, N: 3, Failed: true}, inputs[0])
}

// The process has been paused beyond a deadline, and the grant is not the first event that the loop finds.
func TestReadReplyBeatsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		paused, resume := false, make(chan struct{})
		o := Options{Addrs: []string{"n1:1"}}
		o.Dial = func(context.Context, string) (net.Conn, error) { return near, nil }
		o.hooks.Step = func(*demux.Machine, demux.Time, *demux.Input, []demux.Effect) {
			if paused {
				<-resume
			}
		}
		o.hooks.Tune = func(core *demux.Options) { core.OwnerBase = 0 }
		c, err := New(o)
		require.NoError(t, err)
		defer c.Close(context.Background())

		go io.Copy(io.Discard, far)
		send := func(text string) {
			synctest.Wait()
			m, err := wire.ParseText(text)
			require.NoError(t, err)
			far.Write(wire.Append(nil, &m))
			synctest.Wait()
		}
		acquire := func(key string) bool {
			_, ok, _ := c.Acquire(context.Background(), key, AcquireOptions{Lease: time.Minute})
			return ok
		}
		granted := make(chan bool)
		go func() { granted <- acquire("a") }()
		send("challenge nonce")
		send("not-found leader check")

		paused = true
		go acquire("b") // The loop is paused in the step for this call.
		synctest.Wait()
		go acquire("c")
		send("granted a, token 7, owner 1")
		time.Sleep(3 * time.Second)
		close(resume)
		require.True(t, <-granted)
	})
}
