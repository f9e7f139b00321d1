package wasm

import (
	"cmp"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// Yielding and preempted goroutines may sleep only within a time window called a stall. Every sleep finishes by the end
// of the stall, so the client is delayed by at most stallLength no matter how many goroutines sleep.
const (
	stallLength = 64 * trace.Millisecond
	stallPeriod = 4 * stallLength // minimum running time between the starts of two stalls
)

// pauseProbabilities lists the possible probabilities that guest.Env.Yield pauses. Each process picks one at random.
var pauseProbabilities = [...]uint16{0, choice.ProbOne / 32, choice.ProbOne / 8, choice.ProbOne / 2}

// pauses lists the possible pauses in guest.Env.Yield. A negative value -n means yield n times. A positive value d
// means sleep until the next multiple of d since the stall began, so that several goroutines wake at the same instant.
var pauses = [...]trace.Time{0, -1, -2, -8, trace.Millisecond, 8 * trace.Millisecond, stallLength}

// switchPauses lists the possible pauses for a preempted goroutine, encoded as in [pauses]. Each step delivers only one
// input, so a goroutine must sleep to race with a later input. Longer sleeps span more inputs.
var switchPauses = [...]trace.Time{
	-1, -8, briefPause, briefPause, briefPause, briefPause,
	trace.Millisecond, 8 * trace.Millisecond, stallLength, stallLength, stallLength, stallLength,
}

// briefPause is a sleep just long enough for the simulator to run a caller's next action during it (the
// caller.in-preemption fault). The delay is negligible, so it is allowed outside a stall. Without brief pauses, a
// shutdown could be interrupted at only one or two points, because it completes within a single stall.
const briefPause = 100 * time.Nanosecond

// switchesMax limits the number of preemptions per step, because each one consumes some of the guest's fuel.
const switchesMax = 16

// A scheduler makes the scheduling decisions for one process.
type scheduler struct {
	source      choice.Source
	preempter   adapter.Preempter // may be nil
	switches    int               // preemptions in this step
	probability uint16
	stall       trace.Time // start of the latest stall

	// cooldown is the running time that must elapse before the next stall. As in the invariants, running time excludes
	// delays in waking the process. Otherwise each late timer could end one stall and begin the next, and back-to-back
	// stalls would exceed the client's slack.
	cooldown trace.Time
}

func newScheduler(source choice.Source, preempter adapter.Preempter) scheduler {
	s := scheduler{source: source, preempter: preempter}
	s.probability = pauseProbabilities[s.choose("guest.preemption", 0, len(pauseProbabilities))]
	return s
}

func (s *scheduler) choose(name string, probability uint16, n int) int {
	return s.source.Choose(choice.Label{Stream: choice.Schedule, Name: name, Probability: probability}, n)
}

// advance records that the process slept voluntarily for d.
func (s *scheduler) advance(d trace.Time) { s.cooldown = max(0, s.cooldown-d) }

// pause returns how long a goroutine should sleep in guest.Env.Yield. A negative result -n means yield n times instead.
func (s *scheduler) pause(now trace.Time) trace.Time {
	if s.probability == 0 {
		return 0
	}
	return s.withinStall(now, pauses[s.choose("guest.pause", s.probability, len(pauses))])
}

// distance returns the distance to the next preemption in this step.
func (s *scheduler) distance() adapter.Distance {
	if s.preempter == nil || s.switches == switchesMax {
		return adapter.Distance{}
	}
	return s.preempter.Distance()
}

// preempt records a preemption and returns its pause, encoded as for [scheduler.pause].
func (s *scheduler) preempt(now trace.Time, where string) trace.Time {
	s.switches++
	pause := s.withinStall(now, switchPauses[s.choose("guest.switch-pause", 0, len(switchPauses))])
	s.preempter.Preempted(where, max(0, pause))
	return pause
}

// withinStall adjusts a sleep to end within the current stall, starting a new stall if one is due. Between stalls, the
// sleep becomes a yield. Yields and brief pauses are returned unchanged.
func (s *scheduler) withinStall(now, pause trace.Time) trace.Time {
	if pause <= briefPause {
		return pause
	}

	if s.cooldown == 0 {
		s.stall, s.cooldown = now, stallPeriod
	}
	if elapsed := now - s.stall; elapsed < stallLength {
		return pause - elapsed%pause
	}
	return -1
}

// withPauses increases a client's slack to cover scheduler delays. It allows for two stalls: one before the client
// starts a wait and one after the wait ends.
func withPauses(t trace.Traits) trace.Traits {
	t.Slack = cmp.Or(t.Slack, trace.DefaultSlack) + 2*stallLength
	return t
}
