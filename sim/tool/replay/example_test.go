package replay_test

import (
	"fmt"
	"log"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
)

// This example records a run, converts it to text and back, and replays it.
func Example() {
	runner := sim.NewRunner(nil)
	recorded, original, err := replay.Record(runner, 7, sim.Config{Scenario: "calm"})
	if err != nil {
		log.Fatal(err)
	}

	file, err := replay.Parse(recorded.Text())
	if err != nil {
		log.Fatal(err)
	}

	again, err := file.Replay(runner, sim.Config{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("verdict:", again.Result.Verdict)
	fmt.Println("same trace:", again.Result.Hash == original.Hash)
	// Output:
	// verdict: pass
	// same trace: true
}
