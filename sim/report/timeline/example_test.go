package timeline_test

import (
	"fmt"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/report/timeline"
)

func Example() {
	// This core reports Busy for an acquire that timed out.
	runner := sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	for seed := range uint64(100) {
		recorder := timeline.NewRecorder()
		res, _ := runner.Run(seed, recorder.Config(sim.Config{Scenario: "calm", Checks: sim.CheckReference}))
		if res.Verdict == sim.Pass {
			continue
		}

		t := recorder.Timeline(&res)
		fmt.Println(t.Run.Property, "under rule", t.Run.Rule)
		for _, evidence := range t.Evidence {
			fmt.Println(evidence.Label)
		}
		break
	}
	// Output:
	// reference-model under rule values
	// the client does
	// the reference model does
}
