package guest

import (
	"fmt"
	"time"
)

// Shorten tests how a client rounds. The simulator calls [Client.Acquire] with whole seconds, and Shorten takes a
// random fraction of a second off both durations. A correct client rounds them up again. One that truncates them sends
// too short a lease, or a wait of 0, which waits forever (rule terms).
//
// unit is the client's precision, such as time.Millisecond: every result is a multiple of it. It must divide 100 ms.
// The lease remains at least 1 ms. Shorten does not change a wait of 0, or a duration that is too long on purpose.
//
// Events show the original durations, so Shorten writes its results to the client's log if they differ.
func (e *Env) Shorten(wait, lease, unit time.Duration) (shorterWait, shorterLease time.Duration) {
	shortfalls := [...]time.Duration{
		0,                      // catches rounding up a value that is already exact
		unit,                   // catches truncating to seconds
		600 * time.Millisecond, // catches rounding to the nearest second
		time.Second - unit,     // catches truncating or rounding to anything coarser than unit
	}
	shorten := func(name string, d, limit time.Duration) time.Duration {
		shortfall := shortfalls[e.Choose(name, len(shortfalls))]
		if d == 0 || d > limit {
			return d
		}
		return d - shortfall
	}

	shorterWait = shorten("wait-shortfall", wait, e.wire.MaxWait())
	shorterLease = max(time.Millisecond, shorten("lease-shortfall", lease, e.wire.MaxLease()))
	if shorterWait != wait || shorterLease != lease {
		fmt.Printf("shortened to wait %v, lease %v\n", shorterWait, shorterLease)
	}
	return shorterWait, shorterLease
}
