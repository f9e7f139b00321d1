package sweep_test

import (
	"context"
	"fmt"
	"log"

	"ticketing/sim/spec"
	"ticketing/sim/tool/sweep"
)

// Two shards, which could run on different machines, add up to one sweep.
func Example() {
	var total sweep.Sum
	for i := range uint64(2) {
		shard := sweep.Shard{Number: i, Count: 2}
		result, err := sweep.Run(context.Background(), sweep.Options{
			Scenario: spec.Mix, Ops: 16,
			Seeds:   shard.Of(sweep.Range{To: 50}),
			Workers: 2,
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("shard %v: %d seeds\n", shard, result.Seeds)
		total.Add(&result.Sum)
	}
	fmt.Printf("%d seeds, %d failed\n", total.Seeds, total.Failed())
	// Output:
	// shard 0/2: 25 seeds
	// shard 1/2: 25 seeds
	// 50 seeds, 0 failed
}
