package client

// These tests cover coincidences that a test through the API cannot arrange.

import (
	"context"
	"crypto/tls"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

// idleLoop returns a loop that is not running.
func idleLoop(t *testing.T, o Options) *loop {
	core := demux.Options{Addrs: []string{"n1:1"}}
	machine, err := demux.New(core)
	require.NoError(t, err)
	return newLoop(&o, core, machine)
}

// A call that fails at its deadline has timed out, even if its context is not done yet. An earlier one has not.
func TestDeadlineDecidesTimeout(t *testing.T) {
	for deadline, timedOut := range map[time.Duration]bool{time.Second: true, time.Second + 1: false} {
		synctest.Test(t, func(t *testing.T) {
			l := idleLoop(t, Options{})
			l.failure = &failures[demux.ReasonLost]
			pending := newCall()
			pending.in.Deadline = demux.Time(deadline)
			l.calls[1] = pending

			time.Sleep(time.Second)
			l.complete(&demux.Effect{Op: 1, Outcome: demux.Indeterminate})
			err := new(Client).newError(context.Background(), "acquire", "k", &pending.result)
			require.Equal(t, timedOut, err.waitErr == context.DeadlineExceeded)
		})
	}
}

func TestLostReleaseIsNoTimeout(t *testing.T) {
	r := result{Effect: demux.Effect{Outcome: demux.Indeterminate}, failure: &failures[demux.ReasonLost]}
	require.NotErrorIs(t, new(Client).newError(context.Background(), "release", "k", &r), context.DeadlineExceeded)
}

// Only a connection that exists and has not failed is still waited for.
func TestNothingToExplain(t *testing.T) {
	l := idleLoop(t, Options{})
	require.Nil(t, l.explain())
	l.current = &conn{loop: l, failure: &failures[demux.ReasonLost]}
	require.Nil(t, l.explain())
}

func TestTLSIsNotSuggestedIfOn(t *testing.T) {
	o := Options{TLS: &tls.Config{}}
	require.Contains(t, o.String(), "TLS: true")
	silent := conn{loop: idleLoop(t, o), opened: true}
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
