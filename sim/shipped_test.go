package sim_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// inputKinds is a set of descriptions of the inputs that cores have received.
type inputKinds map[string]bool

// An inputLog describes the inputs of one core.
type inputLog struct {
	kinds   inputKinds
	calls   map[demux.OpID]string // the kind of each pending call
	closing bool
}

func (k inputKinds) newLog() *inputLog { return &inputLog{kinds: k, calls: map[demux.OpID]string{}} }

// record adds the kind of in, with the kind of call that it concerns. It also adds an entry for each field that is set.
func (l *inputLog) record(in *demux.Input, effects []demux.Effect) {
	kind := in.Kind.String()
	if in.Promised {
		kind = "promised " + kind
	}
	switch in.Kind {
	case demux.InputAcquire, demux.InputRelease:
		l.calls[in.Op] = kind
	case demux.InputClose:
		if l.closing {
			kind = "repeated " + kind
		}
		l.calls[in.Op], l.closing = kind, true
	case demux.InputCancel:
		kind += " of " + cmp.Or(l.calls[in.Op], "a call that has returned")
	}

	for field, value := range reflect.ValueOf(in).Elem().Fields() {
		if !value.IsZero() {
			l.kinds[fmt.Sprint(kind, ": ", field.Name)] = true
		}
	}
	for _, e := range effects {
		delete(l.calls, e.Op)
	}
}

// A sweep that gives the core an input which the shipped I/O loop never gives it tests a path that no user takes.
func TestSimulatedInputsAreShipped(t *testing.T) {
	shipped, simulated := shippedInputs(t), simulatedInputs(t)
	require.Contains(t, simulated, "InputCancel of InputRelease: Op")

	maps.DeleteFunc(simulated, func(kind string, _ bool) bool { return shipped[kind] })
	require.Empty(t, slices.Sorted(maps.Keys(simulated)), "the simulator gives the core these inputs, but package "+
		"client does not; if it can, make it do so in useEveryInput")
}

// simulatedInputs returns the inputs of the default sweep's first seeds, and of a few runs of each scope.
func simulatedInputs(t *testing.T) inputKinds {
	kinds := inputKinds{}
	r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		log := kinds.newLog()
		return demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := core.Step(now, in)
			log.record(in, effects)
			return effects
		})(o)
	}))
	sweep := func(name string, seeds uint64) {
		for seed := range seeds {
			_, err := r.Run(seed, sim.Config{Scenario: name, StepsMax: 1000})
			require.NoError(t, err)
		}
	}

	sweep("", long.N[uint64](300, 2000))
	for _, scope := range scenario.Scopes {
		sweep(scope.Name, 20)
	}
	return kinds
}

// shippedInputs returns the inputs that package client gives its core in useEveryInput.
func shippedInputs(t *testing.T) inputKinds {
	kinds := inputKinds{}
	for _, closeTimeout := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s := clienttest.New(clienttest.Options{})
			defer s.Close()

			var isSlow atomic.Bool
			log, o := kinds.newLog(), s.ClientOptions()
			clienttest.Hooks{
				Step: func(_ *demux.Machine, _ demux.Time, in *demux.Input, effects []demux.Effect) {
					log.record(in, effects)
				},
				Pause: func() {
					if isSlow.Load() {
						time.Sleep(time.Second)
					}
				},
			}.Set(&o)
			c, err := client.New(o)
			require.NoError(t, err)

			useEveryInput(t, s, c, &isSlow)
			ctx, cancel := context.WithTimeout(t.Context(), closeTimeout)
			defer cancel()
			c.Close(ctx)
			c.Close(ctx)
		})
	}
	return kinds
}

// useEveryInput makes every kind of call, and ends its context at every stage that matters. While isSlow is set, c's
// goroutines pause for a second before they notify the I/O loop.
func useEveryInput(t *testing.T, s *clienttest.Server, c *client.Client, isSlow *atomic.Bool) {
	o := client.AcquireOptions{Wait: time.Minute, Lease: time.Hour}
	hangsUp := func(after time.Duration) context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		time.AfterFunc(after, cancel)
		return ctx
	}
	work := func(context.Context, *client.Grant) error { return nil }

	s.Network.FailWrite(1, 1)
	g, ok, err := c.Acquire(t.Context(), "held", o)
	require.True(t, ok, err)
	c.Acquire(hangsUp(time.Second), "held", o)
	c.Do(hangsUp(time.Second), "held", o, work)

	// The wait ends while the cancellation is on its way to the I/O loop.
	time.AfterFunc(time.Second/4, func() { isSlow.Store(true) })
	time.AfterFunc(3*time.Second/4, func() { isSlow.Store(false) })
	c.Acquire(hangsUp(time.Second/2), "held", client.AcquireOptions{Wait: time.Second, Lease: time.Hour})

	c.Do(hangsUp(time.Second), "free", o, func(context.Context, *client.Grant) error {
		s.Network.HoldReplies(true)
		return nil
	})
	g.Release(hangsUp(time.Second))
}
