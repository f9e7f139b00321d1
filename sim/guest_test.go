package sim_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
)

// A coreAsGuest is the core, with just enough of a guest to get the faults that need one. Package wasm tests what they
// do to a real guest.
type coreAsGuest struct {
	*core.Client
	setup *adapter.Setup
}

// guestPause is how long a coreAsGuest says that each of its preemptions lasts.
const guestPause = 100 * time.Nanosecond

func guestAdapter() *adapter.Adapter {
	a := *core.Default
	a.Guest, a.Tuned, a.Core = true, true, false
	a.New = func() adapter.Client { return &coreAsGuest{Client: core.Default.New().(*core.Client)} }
	return &a
}

func (c *coreAsGuest) Start(now trace.Time, s *adapter.Setup) error {
	c.setup = s
	return c.Client.Start(now, s)
}

func (c *coreAsGuest) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if in.Kind == adapter.Ended { // the connection is gone, so that no fault has consequences
		for f := fault.EmptyRead; f <= fault.TLSFailure; f++ {
			c.setup.MaybeInject(f, in.Conn)
		}
	}
	if c.setup.Preempter.Distance().Points > 0 { // It has no goroutine that would really sleep.
		c.setup.Preempter.Preempted("a step", guestPause)
	}
	isValid := wire.CheckKey(in.Key) == nil && max(in.Wait, in.Lease) <= wire.MaxSeconds*1000
	if in.Kind != adapter.Acquire || !in.Cancelled && isValid {
		return c.Client.Step(now, in)
	}
	effects, err := c.Client.Step(now, &adapter.Input{Kind: adapter.Tick})
	refusal := adapter.Effect{Kind: adapter.Return, Op: in.Op, Outcome: trace.NotSent}
	return append(effects, refusal), err
}

// When a client takes stock, it has had no call and no burst of faults for half a minute.
func TestIdlePeriods(t *testing.T) {
	r := sim.NewRunner(guestAdapter())
	rests := 0
	seedtest.Find(t, 200, "brings the total above 20 rests", func(seed uint64) bool {
		var busyAt trace.Time
		inBurst := false
		spec := sim.Spec{Scenario: "calm", Ops: 200, Faults: "caller.rest=1,net.reset=0.1,others=0"}
		res, err := r.Run(seed, sim.Config{Spec: spec, Event: func(e *trace.Event) {
			switch {
			case e.Fault == fault.IdlePeriod:
				rests++
				require.False(t, inBurst)
				require.GreaterOrEqual(t, e.At-busyAt, 30*trace.Second)
			case e.Kind == trace.FaultsBegan, e.Kind == trace.FaultsEnded:
				inBurst = e.Kind == trace.FaultsBegan
				busyAt = e.At
			case e.Kind.OfCaller() && e.Op != trace.CloseOp:
				busyAt = e.At
			}
		}})
		require.NoError(t, err)
		require.False(t, res.Fails(), res.Evidence)
		return seed >= 20 && rests > 20
	})
}

// By chance, hardly a call would come within so short a pause.
func TestCallersActDuringPreemptions(t *testing.T) {
	r := sim.NewRunner(guestAdapter())
	missing := []trace.Kind{trace.AcquireCalled, trace.ReleaseCalled, trace.CancelCalled, trace.CloseCalled}
	defer func() { t.Log("missing:", missing) }()
	acquiresDuringClose := 0
	seedtest.Find(t, 500, "completes the set of calls during preemptions and Close", func(seed uint64) bool {
		var resumes trace.Time
		closing := false
		faults := "client.switch=0.2,caller.in-preemption=1,caller.cancel=0.5,caller.close=0.1,others=0"
		spec := sim.Spec{Scenario: "calm", Clients: 1, Ops: 40, Faults: faults}
		res, err := r.Run(seed, sim.Config{Spec: spec, Event: func(e *trace.Event) {
			switch {
			case e.Fault == fault.Switch:
				resumes = e.At + e.Pause
			case e.Kind == trace.AcquireCalled && closing:
				acquiresDuringClose++
			case e.At < resumes:
				missing = slices.DeleteFunc(missing, func(k trace.Kind) bool { return k == e.Kind })
			}
			closing = closing || e.Kind == trace.CloseCalled
		}})
		require.NoError(t, err)
		require.False(t, res.Fails(), res.Evidence)
		return seed >= 20 && len(missing) == 0 && acquiresDuringClose > 0
	})
}

// A caller cancels acquires that have failed and releases, and not only the acquires that were granted.
func TestLateCancelFollowsEveryKindOfCall(t *testing.T) {
	r := sim.NewRunner(nil)
	cancelled := map[trace.Outcome]bool{}
	for _, o := range []trace.Outcome{trace.Granted, trace.TimedOut, trace.Indeterminate, trace.Released} {
		seedtest.Find(t, 500, "cancels a call that ended as "+o.String(), func(seed uint64) bool {
			type call struct {
				client int16
				op     trace.OpID
			}
			outcomes := map[call]trace.Outcome{}
			spec := sim.Spec{Scenario: "calm", Ops: 40, Faults: "caller.late-cancel=1,net.reset=0.1,others=0"}
			_, err := r.Run(seed, sim.Config{Spec: spec, Event: func(e *trace.Event) {
				switch c := (call{e.Client, e.Op}); e.Kind {
				case trace.AcquireCalled, trace.ReleaseCalled:
					delete(outcomes, c)
				case trace.OutcomeReached:
					outcomes[c] = e.Outcome
				case trace.CancelCalled:
					require.Contains(t, outcomes, c, "the call has not returned")
					cancelled[outcomes[c]] = true
				}
			}})
			require.NoError(t, err)
			return seed >= 20 && cancelled[o]
		})
	}
}
