package summary_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/summary"
)

func summaryOf(t *testing.T, seeds uint64, c sim.Config) (sum summary.Summary) {
	r := sim.NewRunner(nil)
	for seed := range seeds {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		_, operations := res.Summary.Counts(summary.Operations)
		require.EqualValues(t, res.Ops, operations)
		sum.Add(&res.Summary)
	}
	return sum
}

// nonzero returns the counts of a section that are not zero.
func nonzero(s summary.Summary, section summary.Section) map[string]uint64 {
	byName := map[string]uint64{}
	counts, _ := s.Counts(section)
	for _, c := range counts {
		if c.N > 0 {
			byName[c.Name] = c.N
		}
	}
	return byName
}

func TestSummaryOfMix(t *testing.T) {
	const seeds = 1000
	var expiries uint64
	mix := summaryOf(t, seeds, sim.Config{Event: func(e *trace.Event) {
		if e.Kind == trace.LockFreed && !e.Released {
			expiries++
		}
	}})

	histories := nonzero(mix, summary.Histories)
	require.EqualValues(t, seeds, histories["linearizable"]+histories["vacuous"]+histories["expected-violation"])
	require.Len(t, mix.Scorecard.With(summary.Held), rule.NumInvariants)
	faults, _ := mix.Counts(summary.Faults)
	require.Len(t, nonzero(mix, summary.Faults), len(faults))
	require.Equal(t, expiries, nonzero(mix, summary.Faults)["lease-expiry"])

	text, err := json.Marshal(mix)
	require.NoError(t, err)
	var decoded summary.Summary
	require.NoError(t, json.Unmarshal(text, &decoded))
	require.Equal(t, mix, decoded)
}

func TestCalmTestsLess(t *testing.T) {
	calm := summaryOf(t, 200, sim.Config{Spec: sim.Spec{Scenario: "calm"}})
	require.Contains(t, calm.Scorecard.With(summary.Held), "match")
	require.Contains(t, calm.Scorecard.With(summary.NotExercised), "fatal")
	require.NotContains(t, nonzero(calm, summary.Faults), "leader-change")
	require.NotContains(t, nonzero(calm, summary.Faults), "drop")
}

// Stopping a correct run at any step leaves a linearizable history.
func TestStoppedRunsAreLinearizable(t *testing.T) {
	r := sim.NewRunner(nil)
	for seed := range uint64(2000) {
		res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Scenario: "swarm"}, StepsMax: 1 + int64(seed%200)})
		require.NoError(t, err)
		histories := nonzero(res.Summary, summary.Histories)
		require.EqualValues(t, 1, histories["linearizable"]+histories["vacuous"], "seed %d: %v", seed, histories)
	}
}

func TestViolationIsExpectedOnlyIfCaught(t *testing.T) {
	for caught, want := range map[bool]string{true: "expected-violation", false: "violation"} {
		s := summary.Of(&summary.Run{
			History: &model.History{}, Checked: &checker.Result{Verdict: checker.Violation}, Probes: &probe.Counts{},
			FaultyServer: true, Caught: caught,
		})
		require.Equal(t, map[string]uint64{want: 1}, nonzero(s, summary.Histories))
	}
}
