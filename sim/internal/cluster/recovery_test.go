package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// recovering returns the parameters of a run with two clients that has a recovery phase, and no faults.
func recovering() config.Params {
	calm, _ := scenario.Find("calm")
	p := calm.Draw(&choice.Replay{}, core.Default, spec.Spec{Nodes: 1, Clients: 2})
	p.Keys = []string{"a", "own0", "own1"}
	p.Recovery, p.Crowd = true, 5
	return p
}

// A phase records what one client did during the recovery phase.
type phase struct {
	attempts []uint8
	outcomes map[trace.Outcome]int
	keys     map[int16]bool  // keys the client tried to acquire
	released map[uint64]bool // tokens the client tried to release
	open     int
	mostOpen int
}

// watchRecovery runs p and returns each client's recovery phase. Earlier events are passed to the callback.
func watchRecovery(t *testing.T, p *config.Params, src choice.Source, before func(*trace.Event)) ([]phase, rule.Set) {
	phases := make([]phase, p.Clients)
	begun, faulty := false, false
	c := cluster.New(core.Default)
	c.SetTrace(func(e *trace.Event) {
		faulty = e.Kind == trace.FaultsBegan || faulty && e.Kind != trace.FaultsEnded
		if begun = begun || e.Recovery > 0; !begun {
			before(e)
			return
		}
		require.False(t, faulty, "a burst disturbs the recovery phase")
		if !e.Kind.OfClient() || e.Op == trace.CloseOp {
			return
		}

		ph := &phases[e.Client]
		if ph.outcomes == nil {
			*ph = phase{outcomes: map[trace.Outcome]int{}, keys: map[int16]bool{}, released: map[uint64]bool{}}
		}
		switch e.Kind {
		case trace.AcquireCalled:
			if e.Recovery > 0 {
				ph.attempts = append(ph.attempts, e.Recovery)
			}
			ph.keys[e.Key] = true
			ph.open++
		case trace.ReleaseCalled:
			ph.released[e.Token] = true
			ph.open++
		case trace.OutcomeReached:
			ph.outcomes[e.Outcome]++
			ph.open--
		}
		ph.mostOpen = max(ph.mostOpen, ph.open)
	})
	for c.Reset(p, src); c.Step(); {
	}
	return phases, c.Score().Broken
}

func TestEveryClientGoesThroughEachOutcome(t *testing.T) {
	p := recovering()
	phases, broken := watchRecovery(t, &p, &choice.Replay{}, func(*trace.Event) {})
	require.Zero(t, broken)
	for c, ph := range phases {
		require.Equal(t, []uint8{6}, ph.attempts)
		require.Equal(t, map[int16]bool{int16(1 + c): true}, ph.keys)
		require.Equal(t, p.Crowd, ph.mostOpen)
		require.Equal(t, map[trace.Outcome]int{
			trace.Granted: 2, trace.NotFound: 1, trace.TimedOut: p.Crowd, trace.Released: 1, trace.Busy: 1,
		}, ph.outcomes)
	}
}

func TestStuckClientDoesNotBlockOthers(t *testing.T) {
	p := recovering()
	p.Rates[fault.WrongSecret] = choice.ProbOne // affects only the last client
	phases, broken := watchRecovery(t, &p, &choice.Replay{}, func(*trace.Event) {})
	require.Equal(t, rule.SetOf("recovers"), broken)
	require.Equal(t, []uint8{6, 6, 5, 5, 4, 4, 3, 3, 2, 2, 1}, phases[1].attempts, "it refuses each at once")
	require.Equal(t, map[trace.Outcome]int{trace.NotSent: 11}, phases[1].outcomes)
	require.Equal(t, 1, phases[0].outcomes[trace.Busy])
}

func TestRecoveryRevisitsFailedCalls(t *testing.T) {
	calm, _ := scenario.Find("calm")
	failedReleases := 0
	seedtest.Find(t, 1000, "has a failed release before its recovery phase", func(seed uint64) bool {
		var src choice.Seeded
		src.Reset(seed)
		p := calm.Draw(&src, core.Default, spec.Spec{
			Clients: 1, Callers: 1, Keys: 3, Ops: 32, Faults: "server.drop-reply=0.5",
		})
		if !p.Recovery {
			return false
		}

		var call trace.Event
		var keys []int16
		var tokens []uint64
		phases, broken := watchRecovery(t, &p, &src, func(e *trace.Event) {
			switch {
			case e.Kind == trace.AcquireCalled || e.Kind == trace.ReleaseCalled:
				call = *e
			case e.Kind == trace.OutcomeReached && e.Outcome == trace.Indeterminate:
				keys = append(keys, call.Key)
				if call.Kind == trace.ReleaseCalled {
					tokens = append(tokens, call.Token)
				}
			}
		})
		require.Zero(t, broken)
		for _, key := range keys {
			require.True(t, phases[0].keys[key], "seed %d, key %d", seed, key)
		}
		if len(tokens) > 0 {
			failedReleases++
			require.True(t, phases[0].released[tokens[0]], "seed %d", seed)
		}
		return seed >= 30 && failedReleases > 0
	})
}
