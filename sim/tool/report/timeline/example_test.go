package timeline_test

import (
	"fmt"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/report/timeline"
)

func Example() {
	// This core reports Busy for an acquire that timed out.
	runner := sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	for seed := range uint64(100) {
		recorder := timeline.NewRecorder(nil)
		res, _ := runner.Run(seed, recorder.Config(sim.Config{Scenario: "calm"}))
		if res.Verdict == sim.Pass {
			continue
		}

		t := recorder.Timeline(&res)
		fmt.Println(t.Run.Title)
		break
	}
	// Output: The client ignored, rejected or misreported a “timed out” or “not found” reply.
}
