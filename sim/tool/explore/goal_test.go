package explore

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// refusing is a core that ends every acquire as NotSent. That breaks no rule of the contract within a scope.
var refusing = demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	if in.Kind == demux.InputAcquire {
		return []demux.Effect{{Kind: demux.EffectComplete, Op: in.Op, Outcome: demux.NotSent}}
	}
	return core.Step(now, in)
})

func TestIdleCoreCompletesNoScope(t *testing.T) {
	for _, name := range Scopes() {
		s := sim.Spec{Scenario: name, Checks: spec.CheckContract | spec.CheckLinearizability}
		r, err := Run(core.New(refusing), s, Options{})
		require.NoError(t, err)
		require.True(t, r.Exhausted(), name)
		require.False(t, r.GoalReached, name)
		require.False(t, r.Complete(), name)
	}
}

// The scope exists for the last try of a release. Without the resets that lead there, it proves nothing about that.
func TestReconnectsNeedsReleaseThatIsSentAgain(t *testing.T) {
	r, err := Run(nil, sim.Spec{Scenario: "reconnects", FaultBudget: 1, Checks: spec.CheckInvariants}, Options{})
	require.NoError(t, err)
	require.True(t, r.Exhausted())
	require.False(t, r.GoalReached)
}

// The milestones of a goal must be on one path and in their order, however the paths merge and whoever searches them.
func TestGoalIsReachedByOnePath(t *testing.T) {
	kind := func(k trace.Kind) scenario.Milestone {
		return scenario.Milestone{Text: k.String(), Is: func(e *trace.Event) bool { return e.Kind == k }}
	}
	outcome := func(o trace.Outcome) scenario.Milestone {
		return scenario.Milestone{Text: o.String(), Is: func(e *trace.Event) bool { return e.Outcome == o }}
	}
	called, dialed := kind(trace.AcquireCalled), kind(trace.DialStarted) // These two are in one step.
	granted, inDoubt := outcome(trace.Granted), outcome(trace.Indeterminate)

	// The scope has a single acquire.
	for _, c := range []struct {
		goal    scenario.Goal
		reached bool
	}{
		{scenario.Goal{kind(trace.LeaderChanged), called, dialed, granted, kind(trace.ReleaseCalled)}, true},
		{scenario.Goal{granted, inDoubt}, true}, // The release ends in doubt.
		{scenario.Goal{inDoubt, granted}, false},
		{scenario.Goal{dialed, called}, false},
		{scenario.Goal{called, called}, false},
		{scenario.Goal{dialed, dialed}, true},
	} {
		for _, workers := range []int{1, 4} {
			search := task{
				newCluster: yielding(newCluster), params: tiny(t), goal: c.goal, checks: spec.CheckInvariants,
				opts: Options{StatesMax: math.MaxInt, DepthMax: MaxDepth}, stepsMax: math.MaxUint64,
			}
			require.Equal(t, c.reached, search.run(workers).GoalReached, "%v, %d workers", c.goal, workers)
		}
	}
}

func TestSelectedChecksMustBeEvaluated(t *testing.T) {
	for checks, want := range map[string][]string{
		"linearizability":           nil,
		"policy":                    nil,
		"match,one-hint":            nil,
		"orphan":                    {"orphan"},
		"linearizability,heartbeat": {"heartbeat"},
		"match,paced,progress":      {"paced", "progress"},
	} {
		s := sim.Spec{Scenario: "redirect", Calls: 1, FaultBudget: spec.NoFaults}
		require.NoError(t, s.Checks.UnmarshalText([]byte(checks)))
		r, err := Run(nil, s, Options{})
		require.NoError(t, err)
		require.True(t, r.GoalReached, checks)
		require.Equal(t, want, r.Unevaluated, checks)
		require.Equal(t, want == nil, r.Complete(), checks)
		require.Equal(t, rule.Set(0), r.Rules&CannotFail, checks)
	}
}

// A core that declares far shorter timeouts than it uses violates stall even in the short runs of a scope.
func TestRuleThatCannotFailStillCounts(t *testing.T) {
	a := *core.Default
	a.Traits = func(tuning any) trace.Traits {
		traits := core.Traits(tuning)
		traits.ShortestTimeout, traits.LongestTimeout, traits.CancelGrace = trace.Millisecond, trace.Millisecond, 0
		return traits
	}
	r, err := Run(&a, sim.Spec{Scenario: "orphan", Checks: spec.Checks(rule.Stall.Set())}, Options{StatesMax: 2000})
	require.NoError(t, err)
	require.NotNil(t, r.Violation)
	require.Equal(t, "stall", r.Violation.Property)
}
