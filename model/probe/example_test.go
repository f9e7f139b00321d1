package probe_test

import (
	"fmt"

	"ticketing/model/probe"
)

var (
	probeRetry   = probe.New("dial/retry")
	probeTimeout = probe.New("dial/timeout")
)

func Example() {
	var counts probe.Counts
	counts.Hit(probeRetry)
	counts.Hit(probeRetry)

	fmt.Println(probeTimeout, counts.Hits(probeTimeout))
	fmt.Println(counts.Take())
	// Output:
	// dial/timeout 0
	// map[dial/retry:2 dial/timeout:0]
}
