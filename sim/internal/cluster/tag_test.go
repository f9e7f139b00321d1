package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// hasty is a client that immediately returns the same outcome for every acquire and writes nothing.
type hasty struct {
	scripted
	outcome  trace.Outcome
	acquires int
	tags     map[keyAndLease]bool // tags of the acquires so far
}

type keyAndLease struct {
	key     string
	seconds uint32 // lease, rounded up as in a request
}

func (h *hasty) Step(_ trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	switch in.Kind {
	case adapter.Acquire:
		h.acquires++
		h.tags[keyAndLease{in.Key, (in.Lease + 999) / 1000}] = true
		return []adapter.Effect{{Kind: adapter.Return, Op: in.Op, Outcome: h.outcome, Token: uint64(h.acquires)}}, nil
	case adapter.Release:
		return []adapter.Effect{{Kind: adapter.Return, Op: in.Op, Outcome: trace.Released}}, nil
	}
	return nil, nil
}

// While the request of an acquire may still be written, no later acquire may have the same key and lease.
func TestTagIsRetiredIfItsRequestMayFollow(t *testing.T) {
	calm, _ := scenario.Find("calm")
	for outcome, retired := range map[trace.Outcome]bool{
		trace.Indeterminate: true, trace.Granted: true, trace.Declined: true, trace.NotSent: false,
	} {
		h := &hasty{outcome: outcome, tags: map[keyAndLease]bool{}}
		a := &adapter.Adapter{
			New:    func() adapter.Client { return h },
			Traits: func(any) trace.Traits { return trace.Traits{} },
		}
		p := calm.Draw(&choice.Replay{}, a, short)
		p.Ops, p.Rounds = 0, 5 // The minimal draws give one caller, which asks for the same lease in every round.
		c := cluster.New(a)
		for c.Reset(&p, &choice.Replay{}); c.Step(); {
		}

		require.Greater(t, h.acquires, 1, outcome)
		require.Equal(t, retired, len(h.tags) == h.acquires, outcome)
	}
}
