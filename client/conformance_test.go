package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
)

// A recorder logs every step of a client's core.
type recorder struct{ steps []step }

type step struct {
	now     demux.Time
	in      demux.Input
	effects string
}

func (r *recorder) step(_ *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect) {
	s := step{now: now, in: *in, effects: render(effects)}
	s.in.Data = bytes.Clone(in.Data)
	r.steps = append(r.steps, s)
}

func render(effects []demux.Effect) string {
	var b strings.Builder
	for i := range effects {
		fmt.Fprintf(&b, "%v %q\n", effects[i], effects[i].Data)
	}
	return b.String()
}

// check replays the inputs on a fresh core, which must produce the same effects. It also checks that the I/O loop kept
// the I/O loop's contract.
func (r *recorder) check(t *testing.T, o demux.Options) {
	core, err := demux.New(o)
	require.NoError(t, err)
	type state struct{ opened, writing, closed bool }
	conns := map[demux.Generation]*state{0: {}}
	for i := range r.steps {
		s := &r.steps[i]
		c := conns[s.in.Gen]
		require.NotNil(t, c, "step %d: an input of a connection that was not dialled", i)
		switch s.in.Kind {
		case demux.InputOpened:
			require.False(t, c.opened || c.closed, "step %d", i)
			c.opened = true
		case demux.InputReceived:
			require.True(t, c.opened && !c.closed, "step %d", i)
		case demux.InputWrote:
			require.True(t, c.writing && !c.closed, "step %d: InputWrote without a write", i)
			c.writing = false
		case demux.InputClosed:
			require.True(t, !c.writing && !c.closed, "step %d", i)
			c.closed = true
		}
		effects := core.Step(s.now, &s.in)
		require.Equal(t, s.effects, render(effects), "step %d of %d", i, len(r.steps))
		for _, e := range effects {
			switch e.Kind {
			case demux.EffectDial:
				conns[e.Gen] = &state{}
			case demux.EffectWrite:
				conns[e.Gen].writing = true
			}
		}
	}
	delete(conns, 0)
	for gen, c := range conns {
		require.True(t, c.closed, "connection %d", gen)
	}
}

// Under faults, cancellations and leader changes, the I/O loop drives the core correctly, and the client recovers once
// the faults stop.
func TestConformanceUnderFaults(t *testing.T) {
	for name, faults := range map[string]clienttest.Faults{
		"delay":       {DelayMax: 20 * time.Millisecond},
		"split":       {DelayMax: time.Millisecond, Split: 900},
		"reset":       {DelayMax: time.Millisecond, Reset: 30},
		"short write": {DelayMax: time.Millisecond, ShortWrite: 30},
		"half-open":   {DelayMax: time.Millisecond, HalfOpen: 20},
		"wrong count": {DelayMax: time.Millisecond, WrongCount: 100},
		"slow close":  {DelayMax: time.Millisecond, Reset: 30, CloseDelay: time.Second, NoDeadlines: true},
		"all":         {DelayMax: 5 * time.Millisecond, Split: 300, Reset: 10, ShortWrite: 10, HalfOpen: 10},
	} {
		t.Run(name, func(t *testing.T) {
			var seen recorder
			recorded := func(o *client.Options) {
				o.Grace, o.WriteStall = 100*time.Millisecond, 300*time.Millisecond
				clienttest.Hooks{Step: seen.step}.Set(o)
			}
			inBubble(t, recorded, func(t *testing.T, s *clienttest.Server, c *client.Client) {
				s.Network.SetFaults(faults)
				runWorkload(t, c, s)
				s.Network.SetFaults(clienttest.Faults{})
				began := time.Now()
				// A connection that is still half-open can lose one more grant, which then blocks for its lease.
				for err := errors.New("none yet"); err != nil; {
					_, err = c.Do(context.Background(), "after", client.AcquireOptions{Lease: time.Second}, nothing)
				}
				require.Less(t, time.Since(began), 10*time.Second)
				require.NoError(t, c.Close(context.Background()))
				require.NotZero(t, c.Stats().Granted)
				require.Zero(t, c.Stats().Acquires+c.Stats().Releases+c.Stats().Connections)
				seen.check(t, c.CoreOptions(s.ClientOptions().Secret))
			})
		})
	}
}

func nothing(context.Context, *client.Grant) error { return nil }

// runWorkload runs concurrent callers for ten seconds while rotating the leader.
func runWorkload(t *testing.T, c *client.Client, s *clienttest.Server) {
	end := time.Now().Add(10 * time.Second)
	o := client.AcquireOptions{Wait: time.Second, Lease: time.Second}
	var running sync.WaitGroup
	for i := range 16 {
		running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			for time.Now().Before(end) {
				timeout := time.Duration(20+random.IntN(1500)) * time.Millisecond
				ctx, cancel := context.WithTimeout(context.Background(), timeout)
				if random.IntN(10) == 0 {
					time.AfterFunc(time.Duration(random.IntN(20))*time.Millisecond, cancel)
				}
				g, ok, err := c.Acquire(ctx, strconv.Itoa(random.IntN(4)), o)
				if ok {
					_, err = g.Release(ctx)
				}
				if err != nil && !errors.Is(err, client.ErrNotSent) && !errors.Is(err, client.ErrIndeterminate) {
					t.Error(err)
				}
				time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
				cancel()
			}
		})
	}
	for i := 1; time.Now().Before(end); i++ {
		time.Sleep(1300 * time.Millisecond)
		s.SetLeader(i % 3)
	}
	running.Wait()
}
