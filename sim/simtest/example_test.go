package simtest_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest"
)

// buggyStep is a step function that wrongly reports a timed-out acquire as busy.
func buggyStep(c demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == demux.TimedOut {
			effects[i].Outcome = demux.Busy
		}
	}
	return effects
}

// This example finds a bug in a modified core. A test would pass the same Options to [simtest.Run].
func Example() {
	failures, err := simtest.Failures(simtest.Options{
		Scenario: "calm", Ops: 32,
		Seeds:   50,
		Adapter: core.New(demuxtest.New(buggyStep)),
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(failures[0].Verdict, "of", failures[0].Property)
	// Output: violation of values
}
