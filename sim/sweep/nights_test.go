package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/spec"
)

// testNight is a sweep of 1,000 new seeds, and what Findings returns after it.
type testNight struct {
	hour     int64
	build    sim.Hash
	failures uint64      // number of failing runs
	replay   ReplayState // outcome of the replay file on this build
	state    State
	evidence *Evidence
}

var testNights = []testNight{
	{hour: 0, build: 1},
	{hour: 24, build: 1, failures: 2, state: New},
	// This sweep belongs to the same night as the previous one.
	{hour: 30, build: 1, failures: 3, replay: StillFails, state: New},
	{hour: 48, build: 1, replay: StillFails, state: Ongoing},
	// 5 of 3,000 seeds have failed.
	{hour: 72, build: 2, replay: Passes, state: Unseen, evidence: &Evidence{Replay: Passes, Clean: 1000, Needed: 1796}},
	{hour: 73, build: 3, replay: Passes, state: Fixed, evidence: &Evidence{Replay: Passes, Clean: 2000, Needed: 1796}},
	{hour: 96, build: 3, replay: Diverged, state: Fixed,
		evidence: &Evidence{Replay: Passes, Clean: 2000, Needed: 1796}},
	{hour: 120, build: 4, failures: 1000, state: Back},
	{hour: 144, build: 4, failures: 1, state: Ongoing},
	{hour: 168, build: 5, replay: FailsDifferently, state: Ongoing},
	{hour: 192, build: 5, replay: FailsDifferently, state: Ongoing},
	{hour: 216, build: 5, failures: 1, replay: Passes, state: Ongoing},
	// 1,002 of 5,000 seeds have failed.
	{hour: 240, build: 6, replay: Passes, state: Fixed, evidence: &Evidence{Replay: Passes, Clean: 1000, Needed: 14}},
	// Only the replay file fails.
	{hour: 264, build: 7, replay: StillFails, state: Back},
	// 1,002 of 7,000 seeds have failed.
	{hour: 288, build: 8, replay: Passes, state: Fixed, evidence: &Evidence{Replay: Passes, Clean: 1000, Needed: 20}},
	// Without a replay file that applies, only many seeds can show that a failure is gone.
	{hour: 312, build: 9, failures: 4, state: Back},
	{hour: 336, build: 10, replay: Diverged, state: Unverified,
		evidence: &Evidence{Replay: Diverged, Clean: 1000, Needed: 2298}},
	{hour: 360, build: 10, state: Unverified, evidence: &Evidence{Clean: 2000, Needed: 2298}},
	{hour: 384, build: 10, state: Fixed, evidence: &Evidence{Clean: 3000, Needed: 2298}},
}

// addNight adds the log entries of one shard of testNights[i].
func addNight(r *Results, i int, shard Shard) {
	n := testNights[i]
	p := Plan{Build: n.build, Spec: sim.Spec{Scenario: spec.Mix}, Shard: shard, Timed: true}
	r.add("", entry{Plan: &p, Began: n.hour*3600 + int64(shard.Number)})
	if n.replay != "" && shard.Number == 0 { // The second shard has no replay file.
		r.add("", entry{Replay: &replayEntry{Signature: "bug", State: n.replay}})
	}
	for chunk := range uint64(10) {
		if !shard.has(chunk) {
			continue
		}
		c := Chunk{
			Build: n.build, Spec: sim.Spec{Scenario: spec.Mix}, First: uint64(i)*1000 + chunk*100, Sum: Sum{Seeds: 100},
		}
		if failures := min(n.failures, 100); failures > 0 && (chunk == 1 || n.failures == 1000) {
			f := Finding{Signature: "bug", Runs: failures, Scenarios: map[string]uint64{"calm": failures}}
			f.Example.Seed = c.First
			c.Findings = []Finding{f}
		}
		r.add("", entry{Chunk: &c})
	}
}

func TestStatesOverNights(t *testing.T) {
	var one Results
	var failed sim.Hash // the latest build with a failing run
	for i, n := range testNights {
		addNight(&one, i, Shard{})
		if n.failures > 0 {
			failed = n.build
		}

		// The merged logs of two shards must give the same findings.
		var two Results
		for shard := range uint64(2) {
			for j := range i + 1 {
				addNight(&two, j, Shard{Number: shard, Count: 2})
			}
		}
		got := one.Findings()
		require.Equal(t, got, two.Findings())
		if n.state == "" {
			require.Empty(t, got)
			continue
		}
		require.Len(t, got, 1)
		require.Equal(t, n.state, got[0].State, "hour %d", n.hour)
		require.Equal(t, n.evidence, got[0].Evidence, "hour %d", n.hour)
		require.Equal(t, failed != n.build, got[0].Stale, "hour %d", n.hour)
	}
	f := one.Findings()[0]
	require.Equal(t, map[string]uint64{"calm": 4}, f.Scenarios, "counts of the latest failing build")
	require.EqualValues(t, 15100, f.Example.Seed)
}
