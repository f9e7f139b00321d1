package wasm

import (
	"cmp"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// Goroutines that yield or are preempted sleep only during a stall. All their sleeps end with the stall, so that it
// delays a reaction by at most stallLength, however many goroutines take part.
const (
	stallLength = 64 * trace.Millisecond
	stallPeriod = 4 * stallLength // minimum running time between the starts of two stalls
)

// pauseProbabilities are the chances, one of which each process draws, that guest.Env.Yield has an effect.
var pauseProbabilities = [...]uint16{0, choice.ProbOne / 32, choice.ProbOne / 8, choice.ProbOne / 2}

// pauses lists the effects. A negative value is a number of yields. A positive one is a sleep until the stall has
// lasted for a multiple of it, which makes goroutines wake at the same instant.
var pauses = [...]trace.Time{0, -1, -2, -8, trace.Millisecond, 8 * trace.Millisecond, stallLength}

// switchPauses lists what can happen to a preempted goroutine, in the manner of pauses. A step has only one input, so
// only a sleep lets the goroutine race with the handling of another. The longer it is, the more it can miss.
var switchPauses = [...]trace.Time{
	-1, -8, briefPause, briefPause, briefPause, briefPause,
	trace.Millisecond, 8 * trace.Millisecond, stallLength, stallLength, stallLength, stallLength,
}

// briefPause is a sleep that is just long enough for the simulator to bring a caller's turn forward into it (fault
// caller.in-preemption). It delays no reaction noticeably, and so needs no stall. Without it, a shutdown, which is over
// within one stall, could be interrupted at only one or two of its points.
const briefPause = 100 * time.Nanosecond

// switchesMax limits the preemptions in one step, which burn the client's fuel.
const switchesMax = 16

// A scheduler makes the scheduling decisions of one process.
type scheduler struct {
	source      choice.Source
	preempter   adapter.Preempter // may be nil
	switches    int               // preemptions in this step
	probability uint16
	stall       trace.Time // start of the latest stall

	// calm is the running time that must pass before the next stall. Running time leaves out by how much the process is
	// woken late, as the invariants do. Otherwise each late timer could end one stall and begin the next, and together
	// they would exceed the slack.
	calm trace.Time
}

func newScheduler(source choice.Source, preempter adapter.Preempter) scheduler {
	s := scheduler{source: source, preempter: preempter}
	s.probability = pauseProbabilities[s.choose("guest.preemption", 0, len(pauseProbabilities))]
	return s
}

func (s *scheduler) choose(name string, probability uint16, n int) int {
	return s.source.Choose(choice.Label{Stream: choice.Schedule, Name: name, Probability: probability}, n)
}

// pass notes that the process has slept for d by its own choice.
func (s *scheduler) pass(d trace.Time) { s.calm = max(0, s.calm-d) }

// pause returns how long a goroutine sleeps in guest.Env.Yield or, if negative, how often it yields.
func (s *scheduler) pause(now trace.Time) trace.Time {
	if s.probability == 0 {
		return 0
	}
	return s.withinStall(now, pauses[s.choose("guest.pause", s.probability, len(pauses))])
}

// distance returns where the next preemption of this step happens.
func (s *scheduler) distance() adapter.Distance {
	if s.preempter == nil || s.switches == switchesMax {
		return adapter.Distance{}
	}
	return s.preempter.Distance()
}

// preempt reports a preemption, and returns its pause in the manner of [scheduler.pause].
func (s *scheduler) preempt(now trace.Time, where string) trace.Time {
	s.switches++
	pause := s.withinStall(now, switchPauses[s.choose("guest.switch-pause", 0, len(switchPauses))])
	s.preempter.Preempted(where, max(0, pause))
	return pause
}

// withinStall turns a drawn sleep, unless it is brief, into one that ends within the current stall, or else into a
// yield.
func (s *scheduler) withinStall(now, pause trace.Time) trace.Time {
	if pause <= briefPause {
		return pause
	}

	if s.calm == 0 {
		s.stall, s.calm = now, stallPeriod
	}
	if elapsed := now - s.stall; elapsed < stallLength {
		return pause - elapsed%pause
	}
	return -1
}

// withPauses adds the delays that a scheduler causes to the traits of a client. One stall can delay the start of a
// wait, and another the reaction to its end.
func withPauses(t trace.Traits) trace.Traits {
	t.Slack = cmp.Or(t.Slack, trace.DefaultSlack) + 2*stallLength
	return t
}
