package timeline

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/sim"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

func record(t *testing.T, run *sim.Runner, c sim.Config, seed uint64) *Timeline {
	t.Helper()
	r := NewRecorder(nil)
	res, err := run.Run(seed, r.Config(c))
	require.NoError(t, err)
	s := r.Timeline(&res)
	var text bytes.Buffer
	require.NoError(t, s.WriteJSON(&text))
	require.NotContains(t, text.String(), config.Secret)
	return s
}

// In every scenario, cross-references are consistent, causes precede their effects, and every message has a fate. No
// message is in flight once the cluster is quiescent.
func TestTimelinesAreConsistent(t *testing.T) {
	run := sim.NewRunner(nil)
	fates, origins := map[Fate]int{}, map[string]int{}
	for i := range scenario.All {
		for seed := range long.N[uint64](2, 20) {
			spec := sim.Spec{Scenario: scenario.All[i].Name, Ops: long.N(16, 40)}
			if seed == 0 && i%long.N(len(scenario.All), 1) == 0 {
				spec.Ops = 1000 // for an excerpt
			}
			if seed == 1 {
				spec.Faults = "byzantine.repeat" // which the swarm seldom picks
			}
			s := record(t, run, sim.Config{Spec: spec}, seed)
			var events []*Event
			for k := range s.Events {
				if e := &s.Events[k]; e.N > 0 {
					events = append(events, e)
					require.Equal(t, len(events), e.N)
					require.True(t, slices.IsSorted(e.Causes), "%+v", e)
					require.Less(t, slices.Max(append(e.Causes, 0)), e.N, "%+v", e)
				}
			}
			for k, m := range s.Messages {
				fates[m.Fate]++
				origins[m.Origin]++
				require.Equal(t, k+1, m.ID)
				require.Equal(t, m.ID, events[m.Sent-1].Message)
				if m.Origin == "forged" {
					require.Regexp(t, `(malformed frame|, as) "`, events[m.Sent-1].Text, "it shows its bytes")
				}
				require.Equal(t, m.Fate == Read, m.Read > 0)
				if s.Run.Verdict == "pass" {
					require.NotEqual(t, InFlight, m.Fate, "%s %d: %+v", scenario.All[i].Name, seed, m)
				}
				if m.Read > 0 {
					require.Equal(t, m.ID, events[m.Read-1].Message)
				}
			}
		}
	}
	if !long.On() {
		return // a few seeds may miss the rare cases
	}
	for _, f := range []Fate{Read, Ignored, Late, Lost, Cut, Unsent} {
		require.Positive(t, fates[f], "%v", fates)
	}
	require.Positive(t, origins["forged"])
	require.Positive(t, origins["sent twice"])
	require.Greater(t, origins[""], 9*(origins["forged"]+origins["sent twice"]), "most replies are honest")
}

func TestPartitionNamesItsEnds(t *testing.T) {
	spec := sim.Spec{Scenario: "swarm", Nodes: 1, Clients: 1, Ops: 40, Faults: "nemesis.partition=1,others=0"}
	var s *Timeline
	seedtest.Find(t, 1000, "has a partition", func(seed uint64) bool {
		s = record(t, sim.NewRunner(nil), sim.Config{Spec: spec}, seed)
		return slices.ContainsFunc(s.Events, func(e Event) bool { return e.raw.Fault == fault.Partition })
	})
	var text strings.Builder
	s.WriteText(&text, slices.Values(s.Select(func(e *Event) bool { return e.N > 0 })))
	require.Regexp(t, `(?s)holds back traffic from (client 0 to node 0|node 0 to client 0).*the partition ends`,
		text.String())
}
