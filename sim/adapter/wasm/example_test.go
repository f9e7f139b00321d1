package wasm_test

import (
	"context"
	"fmt"
	"log"

	"ticketing/sim"
	"ticketing/sim/adapter/wasm"
)

func ExampleBuild() {
	client, err := wasm.Build(context.Background(), "ticketing/sim/example") // or wasm.Full, or "./my/guest"
	if err != nil {
		log.Fatal(err)
	}
	runner := sim.NewRunner(client)
	defer runner.Close()

	result, err := runner.Run(1, sim.Config{Scenario: "calm"})
	fmt.Println(result.Verdict, err)
	// Output: pass <nil>
}
