package core_test

import (
	"fmt"
	"log"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

// This example tests a buggy core that reports Busy when the server replies that the wait timed out.
func ExampleNew() {
	runner := sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	for seed := range uint64(100) {
		res, err := runner.Run(seed, sim.Config{Scenario: "calm"})
		if err != nil {
			log.Fatal(err)
		}
		if res.Verdict != sim.Pass {
			fmt.Println(res.Property)
			break
		}
	}
	// Output: values
}
