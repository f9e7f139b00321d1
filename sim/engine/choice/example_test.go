package choice_test

import (
	"fmt"

	"ticketing/sim/engine/choice"
)

var (
	labelRoute = choice.Label{Stream: choice.Network, Name: "post.route"}
	labelLoss  = choice.Label{Stream: choice.Network, Name: "post.loss", Probability: choice.ProbOne / 4}
)

// post is a tiny simulation: a letter takes one of three routes, and may be lost at sea.
func post(src choice.Source) string {
	route := []string{"road", "rail", "sea"}[src.Choose(labelRoute, 3)]
	if route == "sea" && src.Choose(labelLoss, 2) == 1 {
		return "lost"
	}
	return route
}

// This example runs the same simulation as a random test, as a replay, and as an exhaustive search.
func Example() {
	// Try seeds until the letter is lost, recording the draws.
	var seeded choice.Seeded
	var recorder choice.Recorder
	for seed := range uint64(1000) {
		seeded.Reset(seed)
		recorder.Reset(&seeded)
		if post(&recorder) == "lost" {
			break
		}
	}
	fmt.Printf("%s", choice.AppendText(nil, recorder.Draws))

	// The recording reproduces the failure without the seed.
	var replay choice.Replay
	replay.Reset(recorder.Draws)
	fmt.Println("replay:", post(&replay))

	// An Odometer enumerates all runs.
	var odometer choice.Odometer
	for odometer.Next() {
		fmt.Println(post(&odometer), odometer.Draws())
	}

	// Output:
	// post.route 2/3
	// post.loss 1/2
	// replay: lost
	// road [post.route 0/3]
	// rail [post.route 1/3]
	// sea [post.route 2/3 post.loss 0/2]
	// lost [post.route 2/3 post.loss 1/2]
}
