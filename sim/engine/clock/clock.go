// Package clock provides virtual time for a simulation. A [Queue] schedules events and advances global time. A [Local]
// is the clock of one process, which can drift and jump relative to global time.
package clock

import "time"

// Time is an instant of virtual time, in nanoseconds since the simulation started, or a duration in nanoseconds.
type Time = time.Duration

// Never is later than any event.
const Never Time = 1<<63 - 1

// Common durations.
const (
	Microsecond Time = 1000
	Millisecond      = 1000 * Microsecond
	Second           = 1000 * Millisecond
)
