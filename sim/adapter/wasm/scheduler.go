package wasm

import (
	"ticketing/model/trace"
	"ticketing/sim/choice"
)

// Goroutines sleep at preemption points only during a stall. All their sleeps end with the stall, so that it delays a
// reaction by at most stallLength, however many goroutines take part.
const (
	stallLength = 64 * trace.Millisecond
	stallPeriod = 4 * stallLength // minimum time between the starts of two stalls
)

// pauseProbabilities are the chances, one of which each process draws, that a preemption point has an effect.
var pauseProbabilities = [...]uint16{0, choice.ProbOne / 32, choice.ProbOne / 8, choice.ProbOne / 2}

// pauses lists the effects. A negative value is a number of yields. A positive one is a sleep until the stall has
// lasted for a multiple of it, which makes goroutines wake at the same instant.
var pauses = [...]trace.Time{0, -1, -2, -8, trace.Millisecond, 8 * trace.Millisecond, stallLength}

// A scheduler makes the scheduling decisions of one process.
type scheduler struct {
	source      choice.Source
	probability uint16
	stall       trace.Time // start of the latest stall
}

func newScheduler(source choice.Source) scheduler {
	s := scheduler{source: source, stall: -stallPeriod}
	s.probability = pauseProbabilities[s.choose("guest.preemption", 0, len(pauseProbabilities))]
	return s
}

func (s *scheduler) choose(name string, probability uint16, n int) int {
	return s.source.Choose(choice.Label{Stream: choice.Schedule, Name: name, Probability: probability}, n)
}

// pause returns how long a goroutine sleeps at a preemption point or, if negative, how often it yields.
func (s *scheduler) pause(now trace.Time) trace.Time {
	if s.probability == 0 {
		return 0
	}
	pause := pauses[s.choose("guest.pause", s.probability, len(pauses))]
	if pause <= 0 {
		return pause
	}

	if now >= s.stall+stallPeriod {
		s.stall = now
	}
	if elapsed := now - s.stall; elapsed < stallLength {
		return pause - elapsed%pause
	}
	return -1
}

// withPauses adds the delays that a scheduler causes to the traits of a client. One stall can delay the start of a
// wait, and another the reaction to its end.
func withPauses(t trace.Traits) trace.Traits {
	t.Slack += 2 * stallLength
	return t
}
