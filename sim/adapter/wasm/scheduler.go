package wasm

import (
	"cmp"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// The scheduler puts goroutines to sleep only during short windows called stalls. Every sleep finishes by the end of
// the stall. This limits the client's delay to stallLength, no matter how many goroutines sleep.
const (
	stallLength = 64 * trace.Millisecond
	stallPeriod = 4 * stallLength // minimum running time between the starts of two stalls
)

// pauseProbabilities lists the possible probabilities that guest.Env.Yield pauses. Each process picks one at random.
var pauseProbabilities = [...]uint16{0, choice.ProbOne / 32, choice.ProbOne / 8, choice.ProbOne / 2}

// pauses lists the possible pauses in guest.Env.Yield. A negative value -n makes the goroutine yield n times. A
// positive value makes it sleep until the next multiple of that duration, measured from the start of the stall.
// Aligning sleeps in this way lets several goroutines wake at the same instant.
var pauses = [...]trace.Time{0, -1, -2, -8, trace.Millisecond, 8 * trace.Millisecond, stallLength}

// switchPauses lists the possible pauses for a preempted goroutine, encoded as in [pauses]. Most are sleeps, which let
// the goroutine race with new inputs. Longer sleeps let more inputs arrive. A yield always ends before the next input.
var switchPauses = [...]trace.Time{
	-1, -8, briefPause, briefPause, briefPause, briefPause,
	trace.Millisecond, 8 * trace.Millisecond, stallLength, stallLength, stallLength, stallLength,
}

// briefPause is a very short sleep for a preempted goroutine. It gives the simulator a chance to start a call, cancel a
// call or close the client before the goroutine resumes (the "caller.in-preemption" fault).
//
// Brief pauses add almost no delay, so we allow them at any time. Longer sleeps are confined to stalls (see
// stallLength) and can hit a quick operation, such as a shutdown, only once or twice.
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

	// cooldown is the time left until another stall may begin.
	//
	// Like the timing checks, it ignores time lost when the simulator wakes the process late. Otherwise one late timer
	// could use up the whole cooldown, and back-to-back stalls would make a correct client look too slow.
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

// withinStall shortens a sleep to fit in the current stall, starting a new stall if one is due. Between stalls, it
// turns the sleep into a yield. It returns yields and brief pauses unchanged.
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

// withPauses increases a client's allowed reaction time (its slack) to cover the delays the scheduler adds. It allows
// for two stalls, because a client can be delayed once before it starts waiting and again after the wait ends.
func withPauses(t trace.Traits) trace.Traits {
	t.Slack = cmp.Or(t.Slack, trace.DefaultSlack) + 2*stallLength
	return t
}
