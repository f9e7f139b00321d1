package timeline

import (
	"fmt"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/clock"
	"ticketing/sim/replay"
)

// Of runs a case and returns its story.
func Of(run replay.Runner, c *replay.File) *Timeline {
	r := NewRecorder()
	_, res, _ := c.Replay(run, r.Config(sim.Config{})) // a run that diverged has a story, too
	return r.Timeline(&res)
}

// textMax is the number of sentences of the longest text that leaves nothing out.
const textMax = 200

// Text is the story in numbered sentences. A long one has only those that led to the failure.
func (s *Timeline) Text() string {
	var b strings.Builder
	all := s.Select(func(e *Event) bool { return e.N > 0 })
	if len(all) > textMax {
		all = s.Select(func(e *Event) bool { return e.Causal })
	}
	for _, e := range all {
		fmt.Fprintf(&b, "%3d. %s s: %s\n", e.N, trace.Seconds(clock.Time(e.At)), e.Text)
	}
	return b.String()
}

// Select returns the events that fit, in order.
func (s *Timeline) Select(fits func(e *Event) bool) (all []*Event) {
	for i := range s.Events {
		if e := &s.Events[i]; fits(e) {
			all = append(all, e)
		}
	}
	return all
}

// Line is the event as a line of a trace: the step, the time in seconds, and what happened.
func (e *Event) Line() string {
	return fmt.Sprintf("%5d %12s  %s", e.Step, trace.Seconds(clock.Time(e.At)), e.Text)
}
