package explore_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/explore"
)

func Example() {
	report, err := explore.Run(sim.Spec{Scenario: "redirect"}, explore.Options{
		Core: func(o demux.Options) (demux.Core, error) { return demux.New(o) },
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("exhaustive:", report.Limit == explore.LimitNone)
	fmt.Println("violation:", report.Violation != nil)
	// Output:
	// exhaustive: true
	// violation: false
}
