package timeline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/seedtest"
)

func headingOf(t *Timeline) string { return strings.Join(strings.Fields(t.SizeText()), " ") }

func TestHeadingNamesADriftingClock(t *testing.T) {
	run := sim.NewRunner(nil)
	seedtest.Find(t, 1000, "has a client clock that is 10% off", func(seed uint64) bool {
		s := record(t, run, sim.Config{Scenario: "swarm", Faults: "others=0", Ops: 16}, seed)
		drifts := false
		for _, p := range s.Run.Parameters {
			drifts = drifts || p.Name == "ClientPPM" && p.Value == "100000"
		}
		const want = "no injected faults, but client clocks drift by up to 10%"
		require.Equal(t, drifts, strings.Contains(headingOf(s), want))
		return drifts
	})
}

// A run that a crash or a checker's panic ends has no list of faults in its result.
func TestHeadingOfAnAbandonedRunNamesItsFaults(t *testing.T) {
	r := NewRecorder(nil)
	s := script{emit: start(r)}
	s.add(trace.Event{Kind: trace.FaultInjected, Fault: fault.Reset})
	require.Contains(t, headingOf(r.Timeline(&sim.Result{Verdict: sim.InternalError})), "faults: net.reset")
}
