package sweep

import (
	"cmp"
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
)

// ReplayState is what became of a case on this build.
type ReplayState string

const (
	// StillFails: the run, or one that begins like it, fails in the recorded way.
	StillFails ReplayState = "still fails"
	// FailsOtherwise: the run fails in another way than the recorded one.
	FailsOtherwise ReplayState = "fails otherwise"
	// Passes: nothing fails, and the run equals the recorded one up to the step that failed.
	Passes ReplayState = "passes"
	// Diverged: the world asks other questions than the recorded ones. The case no longer applies.
	Diverged ReplayState = "diverged"
)

// Fails reports whether the run of the case fails.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsOtherwise }

// mostTelling returns the state that says most of a failure, if several cases of it ran.
func mostTelling(a, b ReplayState) ReplayState {
	for _, s := range []ReplayState{StillFails, FailsOtherwise, Passes} {
		if a == s || b == s {
			return s
		}
	}
	return cmp.Or(a, b)
}

// Replayed is a run of a case, and the new state of the case.
type Replayed struct {
	State  ReplayState  `json:"state"`
	Why    string       `json:"why,omitempty"` // the state, where that is not plain
	Result sim.Result   `json:"result"`
	File   *replay.File `json:"-"` // records this run
}

func (s *Session) Replay(c *replay.File, config sim.Config) Replayed {
	if c.Scenario == sim.FullClient && c.Build != Build(c.Scenario) {
		return Replayed{State: Diverged, Why: "its seed means another world in this build", File: c,
			Result: sim.Result{Seed: c.Seed, Scenario: c.Scenario}}
	}
	again, res, diverged := c.Replay(s, config)
	r := Replayed{State: StillFails, Result: res, File: again}
	switch {
	case Fails(&res):
		if !c.Expects(res) {
			r.State = FailsOtherwise
		}
		return r
	case diverged == nil && (c.Verdict == sim.Pass || c.Expects(res)):
		r.State = Passes
		return r
	case c.Verdict == sim.Pass:
		r.State, r.Why = Diverged, diverged.Error()
		return r
	case c.Scenario == sim.FullClient:
		r.State = Passes
		return r
	}
	// This run passes, but the failure may have moved.
	before := max(0, c.Step-1)
	if near := s.restart(c, before); near.Failures > 0 {
		r.Why = fmt.Sprintf("not in this run, but in %d of %d that begin like it", near.Failures, near.Runs)
		r.Result.Verdict, r.Result.Property = c.Verdict, c.Property
		return r
	}
	r.State = Passes
	var early *choice.Divergence
	if _, _, diverged := c.Replay(s, sim.Config{StepsMax: before}); before > 0 && errors.As(diverged, &early) {
		r.State, r.Why = Diverged, early.Error()
	}
	return r
}

// BrokenRule is the rule of the protocol that the page of a failing world names, or "".
func (s *Session) BrokenRule(r *sim.Result) string {
	c, _, err := replay.Record(s, r.Seed, sim.Config{Scenario: r.Scenario})
	if err != nil {
		return ""
	}
	return timeline.Of(s, c).Run.Rule
}
