package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
)

// A coreAsGuest is the core, with just enough of a guest to get the faults that need one. Package wasm tests what they
// do to a real guest.
type coreAsGuest struct {
	*core.Client
	setup *adapter.Setup
}

func guestAdapter() *adapter.Adapter {
	a := *core.Default
	a.Guest, a.Tuned = true, true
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
			c.setup.Strikes(f, in.Conn)
		}
	}
	if in.Kind != adapter.Acquire || !in.Cancelled {
		return c.Client.Step(now, in)
	}
	effects, err := c.Client.Step(now, &adapter.Input{Kind: adapter.Tick})
	refusal := adapter.Effect{Kind: adapter.Return, Op: in.Op, Outcome: trace.NotSent, Cause: trace.CauseCancelled}
	return append(effects, refusal), err
}

// When a client takes stock, it has had no call and no burst of faults for half a minute.
func TestRests(t *testing.T) {
	r := sim.NewRunner(guestAdapter())
	rests := 0
	for seed := range uint64(20) {
		var busyAt trace.Time
		inBurst := false
		spec := sim.Spec{Scenario: "calm", Ops: 200, Faults: "caller.rest=1,net.reset=0.1,others=0"}
		res, err := r.Run(seed, sim.Config{Spec: spec, Event: func(e *trace.Event) {
			switch {
			case e.Fault == fault.Rest:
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
	}
	require.Greater(t, rests, 20)
}
