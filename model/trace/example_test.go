package trace_test

import (
	"fmt"

	"ticketing/model/trace"
)

func Example() {
	op := trace.OpOf(2, trace.PartAcquire)
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Client: 1, Op: op, Wait: 500, Lease: 4000},
		{Kind: trace.OutcomeReached, At: 3 * trace.Millisecond, Client: 1, Op: op, Outcome: trace.Busy},
	} {
		fmt.Println(trace.Seconds(e.At), e.String())
	}
	// Output:
	// 0.000000 caller 2 of client 1 calls acquire: lock a, wait 500 ms, lease 4000 ms
	// 0.003000 the acquire by caller 2 of client 1 ends: busy
}
