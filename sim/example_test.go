package sim_test

import (
	"fmt"
	"log"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
)

func Example() {
	first, err := sim.Run(7, sim.Config{Scenario: "leader-storm"})
	if err != nil {
		log.Fatal(err)
	}
	second, _ := sim.Run(7, sim.Config{Scenario: "leader-storm"})

	fmt.Println("verdict:", first.Verdict)
	fmt.Println("same trace:", first.Hash == second.Hash)
	// Output:
	// verdict: pass
	// same trace: true
}

// This example inspects a failure's fields. The core under test wrongly reports Busy when an acquire times out.
func ExampleRunner() {
	runner := sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	for seed := range uint64(100) {
		res, _ := runner.Run(seed, sim.Config{Scenario: "calm"})
		if f := res.Failure; f != nil {
			fmt.Printf("%s: the outcome %v contradicts a %v event\n", f.Property, f.Event.Outcome, f.Related)
			break
		}
	}
	// Output: values: the outcome busy contradicts a reply-read event
}
