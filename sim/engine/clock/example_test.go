package clock_test

import (
	"fmt"

	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// A reply races with a timeout. Their windows overlap, so either can come first.
func Example() {
	events := []string{"reply", "timeout"}

	var src choice.Odometer
	for src.Next() {
		var q clock.Queue
		q.Reset(len(events), 1)
		q.Set(0, 2*clock.Second, 8*clock.Second)
		q.Set(1, 5*clock.Second, 5*clock.Second)

		id, _ := q.Take(&src)
		fmt.Printf("%s first, at %d s\n", events[id], q.Now()/clock.Second)
	}

	// Output:
	// reply first, at 2 s
	// timeout first, at 5 s
}
