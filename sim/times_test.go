package sim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

// With many callers, hundreds of writes are in flight, and none of them may ride along with an earlier one.
func TestRunHasTheFixedTimes(t *testing.T) {
	s := sim.Spec{Scenario: "no-outage", Callers: 100, Keys: 1000, Latency: "300ms", Lease: "1m", Hold: "5s"}
	type caller struct {
		client int16
		index  int
	}
	written, granted := map[trace.Owner]time.Duration{}, map[caller]time.Duration{}
	latencies, holds := map[time.Duration]bool{}, map[time.Duration]bool{}
	mustPass(t, sim.NewRunner(nil), 0, sim.Config{Spec: s, Event: func(e *trace.Event) {
		index, _ := trace.CallerOf(e.Op)
		switch {
		case e.Kind == trace.AcquireCalled:
			require.InDelta(t, 65_000, e.Lease, 5000, "a benchmark adds a few seconds")
		case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
			written[e.Owner] = e.At
		case e.Kind == trace.RequestRead && e.Frame == wire.OpAcquire:
			latencies[e.At-written[e.Owner]] = true
		case e.Kind == trace.OutcomeReached && e.Outcome == trace.Granted:
			granted[caller{e.Client, index}] = e.At
		case e.Kind == trace.ReleaseCalled:
			holds[e.At-granted[caller{e.Client, index}]] = true
		}
	}})
	require.Equal(t, map[time.Duration]bool{300 * time.Millisecond: true}, latencies)
	require.Equal(t, map[time.Duration]bool{5 * time.Second: true}, holds)
}

func TestOwnDeploymentsPass(t *testing.T) {
	const rack = "Grace=50ms,ReplyStall=100ms,ConnectTimeout=500ms,DialTimeout=50ms,DialTimeoutMax=200ms," +
		"WriteStall=100ms,CancelGrace=10ms,CloseGrace=100ms,others=default"
	r := sim.NewRunner(nil)
	for _, s := range []sim.Spec{
		{Options: rack},
		{Options: rack, Latency: "200us"},
		{Options: "WriteStall=1ms,DialTimeout=5ms,DialTimeoutMax=5ms"},
		{Options: "others=default", Latency: "40ms", Lease: "30s", Hold: "5s", Nodes: 5},
		{Options: "others=default", Latency: "2s"},
		{Options: "others=default", Lease: "1h", Hold: "10m"},
		{Options: "others=default", Lease: "1s", Hold: "1m"},
	} {
		s.Ops = long.N(16, 0)
		for seed := range long.N[uint64](64, 300) {
			mustPass(t, r, seed, sim.Config{Spec: s})
		}
	}
}

// The connection itself opens late, not just its handshake, and the end of a fault burst does not hurry it.
func TestSlowDialOpensLate(t *testing.T) {
	r := sim.NewRunner(nil)
	s := sim.Spec{Scenario: "calm", Clients: 1, Faults: "net.slow-dial=1,others=0"}
	seedtest.Find(t, 1000, "opens a delayed dial after a burst has ended", func(seed uint64) (outlasts bool) {
		var dialed, due, healed time.Duration
		mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) {
			switch {
			case e.Kind == trace.DialStarted:
				dialed, due = e.At, 0
			case e.Fault == fault.SlowDial:
				due = e.At + e.Pause
			case e.Kind == trace.FaultsEnded:
				healed = e.At
			case e.Kind == trace.ConnOpened:
				require.GreaterOrEqual(t, e.At, due)
				outlasts = outlasts || dialed < healed && healed < due
			}
		}})
		return outlasts
	})
}

func TestLongOutageEndsAfterItsDials(t *testing.T) {
	r := sim.NewRunner(nil)
	s := sim.Spec{Scenario: "broken-nodes"}
	seedtest.Find(t, 5000, "ends a burst with its 300th dial", func(seed uint64) (ends bool) {
		var dials int
		var dialed time.Duration
		mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) {
			switch e.Kind {
			case trace.FaultsBegan:
				dials = 0
			case trace.DialStarted:
				dials, dialed = dials+1, e.At
			case trace.FaultsEnded:
				ends = ends || dials == 300 && e.At == dialed
			}
		}})
		return ends
	})
}
