package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// testNight is a sweep of 1,000 new seeds, and what Findings returns after it.
type testNight struct {
	hour     int64
	build    sim.Hash
	worlds   uint64      // that fail
	kept     ReplayState // of the case on this build
	state    State
	evidence *Evidence
}

var testNights = []testNight{
	{0, 1, 0, "", "", nil},
	{24, 1, 2, "", New, nil},
	{30, 1, 3, StillFails, New, nil}, // the same night
	{48, 1, 0, StillFails, Ongoing, nil},
	{72, 2, 0, Passes, Unseen, &Evidence{Passes, 1000, 1796}}, // 5 of 3,000 seeds failed
	{73, 3, 0, Passes, Fixed, &Evidence{Passes, 2000, 1796}},
	{96, 3, 0, Diverged, Fixed, &Evidence{Passes, 2000, 1796}},
	{120, 4, 1000, "", Back, nil},
	{144, 4, 1, "", Ongoing, nil},
	{168, 5, 0, "", Unseen, &Evidence{"", 1000, 5}},
	{192, 5, 0, FailsOtherwise, Unseen, &Evidence{FailsOtherwise, 2000, 5}},
	{216, 5, 1, Passes, Ongoing, nil},
	{240, 6, 0, Passes, Fixed, &Evidence{Passes, 1000, 14}}, // 1,002 of 5,000
	{264, 7, 0, StillFails, Back, nil},                      // only its case shows it
	{288, 8, 0, Passes, Fixed, &Evidence{Passes, 1000, 20}}, // 1,002 of 7,000
}

// addNight adds the lines of the sweep of one shard.
func addNight(r *Results, i int, shard Shard) {
	n := testNights[i]
	p := Plan{Build: n.build, Scenario: sim.Mix, Shard: shard, Timed: true}
	r.began, r.current = 0, nil
	r.add("", entry{Plan: &p, Began: n.hour*3600 + int64(shard.Number)})
	if n.kept != "" && shard.Number < 2 { // the other has no case
		r.add("", entry{Case: &triedCase{"kind", n.kept}})
	}
	for chunk := range uint64(10) {
		if !shard.has(chunk) {
			continue
		}
		c := Chunk{Build: n.build, Scenario: sim.Mix, First: uint64(i)*1000 + chunk*100, Sum: Sum{Seeds: 100}}
		if worlds := min(n.worlds, 100); worlds > 0 && (chunk == 1 || n.worlds == 1000) {
			f := Finding{Signature: "kind", Runs: worlds, Scenarios: map[string]uint64{"calm": worlds}}
			f.Example.Seed = c.First
			c.Findings = []Finding{f}
		}
		r.add("", entry{Chunk: &c})
	}
}

func TestStatesOverNights(t *testing.T) {
	var one Results
	var failed sim.Hash // the last build of which worlds failed
	for i, n := range testNights {
		addNight(&one, i, Shard{})
		if n.worlds > 0 {
			failed = n.build
		}
		// Two machines, one after the other.
		var two Results
		for shard := range uint64(2) {
			for j := range i + 1 {
				addNight(&two, j, Shard{shard + 1, 2})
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
	require.Equal(t, map[string]uint64{"calm": 1}, f.Scenarios, "of the last build that shows it")
	require.EqualValues(t, 11100, f.Example.Seed)
}
