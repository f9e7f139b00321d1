package explore_test

import (
	"fmt"
	"log"

	"ticketing/sim"
	"ticketing/sim/tool/explore"
)

func Example() {
	report, err := explore.Run(nil, sim.Spec{Scenario: "overtaking"}, explore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("exhaustive:", report.Limit == explore.LimitNone)
	fmt.Println("violation:", report.Violation != nil)
	// Output:
	// exhaustive: true
	// violation: false
}
