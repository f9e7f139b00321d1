package cluster_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// busy gives one client many callers, and so many keys that none has to wait for long. It discards the drawn
// parameters, because a slow network or a short wait would change what the tests observe.
func busy(p *config.Params) {
	calm, _ := scenario.Find("calm")
	*p = calm.Draw(&choice.Replay{}, core.Default, short)
	p.Clients, p.Callers, p.Ops = 1, 16, 1000
	p.Recovery = false
	p.Keys = []string{"a", "b", "c", "d", "e", "f", "g", "h"}
	p.Workload.Think = config.Window{Max: clock.Millisecond}
	p.Workload.Hold = p.Workload.Think
}

// Releases never queue, so only a fault can reorder their replies.
func TestRepliesAreReordered(t *testing.T) {
	for name, c := range map[string]struct{ reorder, hold uint16 }{
		"none": {}, "commit order": {reorder: choice.ProbOne / 2}, "held reply": {hold: choice.ProbOne / 2},
	} {
		var sent, answered, committed []uint64
		playCalm(t, 1, func(p *config.Params) {
			busy(p)
			p.Rates[fault.Reorder], p.Rates[fault.HoldReply] = c.reorder, c.hold
			p.Server.HoldReply.Max = 20 * clock.Millisecond
		}, func(e *trace.Event) {
			switch {
			case e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease && !e.LeaderCheck:
				sent = append(sent, e.Token)
			case e.Kind == trace.LockFreed:
				committed = append(committed, e.Token)
			case e.Kind == trace.ReplyRead && e.Frame == wire.OpReleased:
				answered = append(answered, e.Token)
			}
		})
		require.ElementsMatch(t, sent, answered, name)
		require.Equal(t, c.reorder == 0, slices.Equal(sent, committed), name)
		require.Equal(t, c.hold == 0, slices.Equal(committed, answered), name)
	}
}

func TestHoldsSpreadOverTheirWindow(t *testing.T) {
	var holds []clock.Time
	granted := map[uint64]clock.Time{}
	playCalm(t, 1, func(p *config.Params) {
		busy(p)
		p.Instants = 8
		p.Workload.Hold.Max = 4 * clock.Second
	}, func(e *trace.Event) {
		if e.Outcome == trace.Granted {
			granted[e.Token] = e.At
		} else if e.Kind == trace.ReleaseCalled {
			holds = append(holds, e.At-granted[e.Token])
		}
	})
	slices.Sort(holds)
	require.InDelta(t, 2*clock.Second, holds[len(holds)/2], float64(clock.Second))
}

func TestFaultsComeInBursts(t *testing.T) {
	bursts, faults, grants, inBurst := 0, 0, 1, false
	playCalm(t, 1, func(p *config.Params) {
		busy(p)
		p.Nemesis.CalmMax = 50
		p.Nemesis.Burst = config.Window{Max: 100 * clock.Millisecond}
		p.Rates[fault.DropReply] = choice.ProbOne / 16
		p.Rates[fault.Reset] = choice.ProbOne / 16
	}, func(e *trace.Event) {
		switch {
		case e.Kind == trace.FaultsBegan:
			require.False(t, inBurst)
			require.Positive(t, grants, "a healthy period lasts until the client gets work done")
			inBurst = true
			bursts++
		case e.Kind == trace.FaultsEnded:
			inBurst, grants = false, 0
		case e.Kind == trace.FaultInjected:
			require.True(t, inBurst, "%v", e)
			faults++
		case e.Outcome == trace.Granted:
			grants++
		}
	})
	require.Greater(t, bursts, 3)
	require.Greater(t, faults, 3)
}
