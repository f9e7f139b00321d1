package guest

import (
	"fmt"
	"time"
)

// Shorten tests how a client rounds. The simulator calls [Client.Acquire] with whole seconds, and Shorten takes a
// random fraction of a second off both durations. A correct client rounds them up again. One that truncates them sends
// too short a lease, or a wait of 0, which waits forever (rule terms).
//
// The wait can become as short as 1 ns, and the lease as short as 1 ms. If the client's API demands more, raise the
// result to that minimum. Shorten does not change a wait of 0, or a duration that is too long on purpose.
//
// Events show the original durations, so Shorten writes its results to the client's log if they differ.
func (e *Env) Shorten(wait, lease time.Duration) (shorterWait, shorterLease time.Duration) {
	// A lease keeps whole milliseconds, because a client that drops a smaller fraction does no harm.
	shorterWait = e.shorten("wait-shortfall", wait, e.wire.MaxWait(), time.Nanosecond)
	shorterLease = e.shorten("lease-shortfall", lease, e.wire.MaxLease(), time.Millisecond)
	if shorterWait != wait || shorterLease != lease {
		fmt.Printf("shortened to wait %v, lease %v\n", shorterWait, shorterLease)
	}
	return shorterWait, shorterLease
}

// shorten returns a multiple of unit that rounds up to d, or d itself if it is 0 or above limit.
func (e *Env) shorten(draw string, d, limit, unit time.Duration) time.Duration {
	shortfalls := [...]time.Duration{
		0,                      // catches rounding up a value that is already exact
		unit,                   // catches truncating to seconds
		600 * time.Millisecond, // catches rounding to the nearest second
		time.Second - unit,     // catches truncating or rounding to anything coarser than unit
	}
	shortfall := shortfalls[e.Choose(draw, len(shortfalls))]
	if d == 0 || d > limit {
		return d
	}
	return d - shortfall
}
