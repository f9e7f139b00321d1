package explore_test

import (
	"fmt"
	"log"

	"ticketing/sim"
	"ticketing/sim/tool/explore"
)

func Example() {
	report, err := explore.Run(nil, sim.Spec{Scenario: "waiters"}, explore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("complete:", report.Complete())
	fmt.Println("violation:", report.Violation != nil)
	// Output:
	// complete: true
	// violation: false
}
