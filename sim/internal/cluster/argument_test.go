package cluster_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// capping is a client that caps a wait at the wire's limit, and refuses the other bad arguments.
type capping struct{ adapter.Client }

func (c capping) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	const longest = wire03.MaxSeconds * 1000
	if in.Kind == adapter.Acquire && (in.Lease > longest || !wire03.ValidKey([]byte(in.Key))) {
		return []adapter.Effect{{Kind: adapter.Return, Op: in.Op, Outcome: trace.Refused}}, nil
	}
	in.Wait = min(in.Wait, longest)
	return c.Client.Step(now, in)
}

// playCapping runs a few acquires, half of them with a bad argument, on a capping client that cannot cancel.
func playCapping(seed uint64, ops int, prepare func(*cluster.Cluster)) *cluster.Cluster {
	a := &adapter.Adapter{
		New:    func() adapter.Client { return capping{core.Default.New()} },
		Traits: func(any) trace.Traits { return trace.Traits{Shutdown: true} },
	}
	calm, _ := scenario.Find("calm")
	var src choice.Seeded
	src.Reset(seed)
	p := calm.Draw(&src, a, spec.Spec{Clients: 1, Callers: 1, Ops: ops})
	p.Rates[fault.BadArgument] = choice.ProbOne / 2

	c := cluster.New(a)
	prepare(c)
	for c.Reset(&p, &src); c.Step() && !c.Overdue(); {
	}
	return c
}

func TestOnlyAWaitThatIsBarelyTooLongExtendsTheRun(t *testing.T) {
	const limit = wire03.MaxSeconds * time.Second
	for _, barely := range []bool{true, false} {
		var c *cluster.Cluster
		seedtest.Find(t, 2000, "passes such a wait", func(seed uint64) bool {
			var wait time.Duration
			c = playCapping(seed, 1, func(c *cluster.Cluster) {
				c.SetTrace(func(e *trace.Event) {
					if e.Kind == trace.AcquireCalled {
						wait = max(wait, time.Duration(e.Wait)*time.Millisecond)
					}
				})
			})
			return barely && wait == limit+time.Second || !barely && wait == 24*time.Hour
		})
		require.Equal(t, barely, c.QuiescentBy() > limit)
	}
}

func TestRunDoesNotDependOnTheChecks(t *testing.T) {
	keepChecks := func(*cluster.Cluster) {}
	last := seedtest.Find(t, 2000, "is extended although it violates terms", func(seed uint64) bool {
		c := playCapping(seed, 16, keepChecks)
		return c.Score().Broken.Has(rule.Terms) && c.QuiescentBy() > wire03.MaxSeconds*time.Second
	})

	// Compare the earlier seeds too, which cover runs that are not extended or do not violate the rule.
	for seed := range last + 1 {
		checked := playCapping(seed, 16, keepChecks)
		unchecked := playCapping(seed, 16, (*cluster.Cluster).DisableChecks)
		require.Equal(t, checked.Hash(), unchecked.Hash(), "seed %d", seed)
		require.Equal(t, checked.QuiescentBy(), unchecked.QuiescentBy(), "seed %d", seed)
	}
}

// A client that caps a lease writes the longest one. If that request could be an earlier call's, its grant would be
// reported under rule match instead of rule terms.
func TestTooLongLeaseIsNotMistakenForAnotherCall(t *testing.T) {
	const longest = wire03.MaxSeconds * 1000
	h := &hasty{outcome: trace.Indeterminate, tags: map[keyAndLease]bool{}}
	a := &adapter.Adapter{
		New:    func() adapter.Client { return h },
		Traits: func(any) trace.Traits { return trace.Traits{} },
	}
	calm, _ := scenario.Find("calm")
	p := calm.Draw(&choice.Replay{}, a, short)
	p.Ops, p.Rounds = 0, 5
	p.Workload.LeaseMin, p.Workload.LeaseMax = longest, longest
	p.Rates[fault.BadArgument] = choice.ProbOne / 2

	tooLong := 0
	for seed := range uint64(200) {
		var src choice.Seeded
		src.Reset(seed)
		inDoubt := map[int16]bool{} // The first call for a key takes the longest lease, and may still write it.
		c := cluster.New(a)
		c.DisableChecks()
		c.SetTrace(func(e *trace.Event) {
			if e.Kind != trace.AcquireCalled {
				return
			}
			if e.Lease > longest {
				tooLong++
				require.False(t, inDoubt[e.Key], "seed %d", seed)
			}
			inDoubt[e.Key] = true
		})
		for c.Reset(&p, &src); c.Step(); {
		}
	}
	require.Positive(t, tooLong)
}
