package summary_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/summary"
)

// addRun adds the summary of one run to sum.
func addRun(t *testing.T, sum *summary.Summary, r *sim.Runner, seed uint64, c sim.Config) {
	res, err := r.Run(seed, c)
	require.NoError(t, err)
	require.EqualValues(t, res.Ops, res.Summary.Operations.Total())
	sum.Add(&res.Summary)
}

func TestSummaryOfMix(t *testing.T) {
	injected := summary.Counts{}
	config := sim.Config{Event: func(e *trace.Event) {
		if e.Fault != fault.None {
			injected[e.Fault.String()]++
		}
	}}

	// Each expectation extends the same sweep until it is met.
	var mix summary.Summary
	var seeds uint64
	r := sim.NewRunner(nil)
	sweepUntil := func(what string, met func() bool) {
		t.Helper()
		seedtest.Find(t, 10_000, what, func(seed uint64) bool {
			if seed == seeds {
				addRun(t, &mix, r, seed, config)
				seeds++
			}
			return seeds >= long.N[uint64](128, 1000) && met()
		})
	}
	sweepUntil("has over 5000 operations", func() bool { return mix.Longest > 5000 })
	sweepUntil("completes the scorecard", func() bool {
		return len(mix.Scorecard.With(summary.Held, rule.OfContract)) == rule.NumContract
	})
	for _, name := range summary.FaultNames {
		sweepUntil("brings "+name+" above once in 20 runs", func() bool { return mix.Faults[name] > seeds/20 })
	}
	for _, f := range []fault.Fault{fault.Reorder, fault.HoldReply} { // Replies overtake without them, too.
		name := f.String()
		sweepUntil("brings "+name+" above once in 10 runs", func() bool { return injected[name] > seeds/10 })
	}
	sweepUntil("brings the rejected histories above one in five", func() bool {
		return mix.Rejected > mix.FaultyServer/5
	})

	histories := mix.Histories
	require.EqualValues(t, seeds, histories["linearizable"]+histories["vacuous"]+histories["self-test"])
	require.Len(t, mix.Scorecard.With(summary.Held, rule.OfContract), rule.NumContract)
	require.Equal(t, injected["server.reorder"]+injected["server.hold-reply"], mix.Faults["reordered-reply"])
	require.Equal(t, injected["caller.forget"], mix.Faults["lease-expiry"])
	require.Positive(t, mix.FaultyServer)
	require.Equal(t, mix.FaultyServer, mix.Caught)
	require.GreaterOrEqual(t, histories["self-test"], mix.FaultyServer)
	require.Less(t, mix.Median(), 100)

	text, err := json.Marshal(mix)
	require.NoError(t, err)
	var decoded summary.Summary
	require.NoError(t, json.Unmarshal(text, &decoded))
	require.Equal(t, mix, decoded)
}

func TestCalmTestsLess(t *testing.T) {
	var calm summary.Summary
	r := sim.NewRunner(nil)
	for seed := range long.N[uint64](40, 200) {
		addRun(t, &calm, r, seed, sim.Config{Scenario: "calm", Ops: long.N(40, 0)})
	}
	require.Contains(t, calm.Scorecard.With(summary.Held, rule.OfContract), "match")
	require.Contains(t, calm.Scorecard.With(summary.NotExercised, rule.OfContract), "fatal")
	require.Empty(t, calm.Faults)
}

func TestMedianAndLongest(t *testing.T) {
	var sum summary.Summary
	for _, ops := range []int{7, 1234, 1299, 45678, 3} {
		h := &model.History{Ops: make([]model.Op, ops)}
		sum.Add(new(summary.Of(&summary.Run{History: h, Probes: &probe.Counts{}})))
	}
	require.Equal(t, 1200, sum.Median())
	require.Equal(t, 45678, sum.Longest)
}

// Stopping a correct run at any step leaves a linearizable history.
func TestStoppedRunsAreLinearizable(t *testing.T) {
	r := sim.NewRunner(nil)
	for seed := range long.N[uint64](600, 2000) {
		res, err := r.Run(seed, sim.Config{Scenario: "swarm", StepsMax: 1 + int64(seed%200)})
		require.NoError(t, err)
		histories := res.Summary.Histories
		require.EqualValues(t, 1, histories["linearizable"]+histories["vacuous"], "seed %d: %v", seed, histories)
	}
}

func TestViolationIsExpectedOnlyAfterTheServersFault(t *testing.T) {
	pass := &checker.Result{Verdict: checker.Pass, Grants: 1}
	violation := &checker.Result{Verdict: checker.Violation, PorcupineRejects: true}
	acrossKeys := &checker.Result{Verdict: checker.Violation}
	for _, c := range []struct {
		checked, damaged *checker.Result
		want             string
		rejected         uint64
	}{
		{violation, nil, "violation", 0},
		{violation, violation, "violation", 1},
		{pass, violation, "self-test", 1},
		{pass, acrossKeys, "self-test", 0},
		{pass, &checker.Result{Verdict: checker.Invalid}, "self-test", 0},
		{pass, pass, "self-test", 0},
		{pass, &checker.Result{Verdict: checker.Unknown}, "unknown", 0},
		{pass, nil, "linearizable", 0},
	} {
		s := summary.Of(&summary.Run{
			History: &model.History{}, Probes: &probe.Counts{},
			Checked: c.checked, Damaged: c.damaged, FaultyServer: c.damaged != nil,
		})
		require.Equal(t, summary.Counts{c.want: 1}, s.Histories)
		require.Equal(t, c.rejected, s.Rejected)
	}
}
