package sweep

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// ReplayState is the outcome of running a replay file on this build.
type ReplayState string

// The outcomes of a replay.
const (
	// StillFails means that the run, or a random continuation from just before the failing step, has the recorded
	// failure.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with another ID.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that the run follows the recording up to the step that used to fail, and passes.
	Passes ReplayState = "passes"
	// Diverged means that the simulation no longer makes the recorded draws, so that its passing proves nothing.
	Diverged ReplayState = "diverged"
	// Unreadable means that the file, or its client, cannot be loaded.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replayed run fails, in any way.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// Runs reports whether spec is for the client of s. It is false if s is nil.
func (s *Session) Runs(spec sim.Spec) bool {
	if s == nil {
		return false
	}
	own, _ := s.runner.Spec(sim.Spec{}) // The zero Spec is valid.
	return own.OnlyClient() == spec.OnlyClient()
}

// Replayed is the result of [Session.Replay].
type Replayed struct {
	State  ReplayState  `json:"state"`
	Why    string       `json:"why,omitempty"` // explains State where Result does not
	Result sim.Result   `json:"result"`
	File   *replay.File `json:"-"` // a new recording of the run
}

// Replay runs f and compares the result with the recorded one. The file's Spec and draws override c. A file of
// another client is not run, and counts as [Diverged].
func (s *Session) Replay(f *replay.File, c sim.Config) Replayed {
	if !s.Runs(f.Spec) {
		why := "it was recorded with the client " + f.ClientName()
		return Replayed{State: Diverged, Why: why, Result: sim.Result{Seed: f.Seed, Spec: f.Spec}, File: f}
	}

	recorded, res, diverged := f.Replay(s, c)
	r := Replayed{State: Passes, Result: res, File: recorded}
	switch {
	case res.Fails() && f.Expects(res):
		r.State = StillFails
	case res.Fails():
		r.State = FailsDifferently
	case f.Seeded && f.Build != 0 && f.Build != s.Build():
		r.State = Diverged
		r.Why = "the file holds only a seed, which is valid for the build " + f.Build.String()
	case f.Seeded, diverged == nil && (f.Verdict == sim.Pass || f.Expects(res)):
		// The run passes, as it did when it was recorded.
	case f.Verdict == sim.Pass:
		r.State = Diverged
		r.Why = diverged.Error()
	default:
		s.confirmFix(f, &r)
	}
	return r
}

// The effort that confirmFix spends on random continuations.
const (
	confirmRuns     = 64      // their number
	confirmRunsSlow = 16      // the same for a slow client
	confirmSteps    = 100_000 // about the most steps that they may take in a long run
)

// confirmFix examines a recorded failure that now passes. It corrects r if the failure has merely moved, or if the
// run diverges before it reaches the step that used to fail.
func (s *Session) confirmFix(f *replay.File, r *Replayed) {
	lastGood := max(0, f.Step-1)
	runs := max(confirmRuns/s.cost(), confirmRunsSlow)
	runs = max(2, min(runs, int(confirmSteps/(lastGood+1))))
	if failures := s.failingContinuations(f, lastGood, runs); failures > 0 {
		r.State = StillFails
		r.Why = fmt.Sprintf("not in this run, but in %d of %d runs with the same prefix", failures, runs)
		r.Result.Verdict = f.Verdict
		r.Result.Property = f.Property
		return
	}

	_, _, err := f.Replay(s, sim.Config{StepsMax: lastGood})
	if d, ok := errors.AsType[*choice.Divergence](err); ok && lastGood > 0 {
		r.State = Diverged
		r.Why = d.Error()
	} else if name := lostSetting(f, r.File); name != "" {
		r.State = Diverged
		r.Why = "the simulator no longer draws " + name
	}
}

// failingContinuations counts how many of some runs reproduce the failure in f when they replay it up to step and then
// draw at random.
func (s *Session) failingContinuations(f *replay.File, step int64, runs int) (failures int) {
	prefix := f.Draws[:choice.ScenarioDraws(f.Draws)]
	if step > 0 {
		partial, _, _ := f.Replay(s, sim.Config{StepsMax: step})
		prefix = partial.Draws
	}

	var src choice.Branch
	for i := range uint64(runs) {
		src.Reset(prefix, uint64(step)<<32|i)
		// The rest of a long run says nothing about this step.
		res, err := s.Run(f.Seed, sim.Config{Spec: f.Spec, Source: &src, FailFast: true, StepsMax: f.Step + 5000})
		if err == nil && f.Expects(res) {
			failures++
		}
		if res.Crashed() {
			break // Each further crash could take seconds.
		}
	}
	return failures
}

// lostSetting returns the name of a scenario draw that matters in old and that the new recording lacks, or "". A draw
// that has been renamed gets 0 without a divergence, which may switch off the very fault that the failure needs.
func lostSetting(old, recorded *replay.File) string {
	for _, d := range old.Draws[:choice.ScenarioDraws(old.Draws)] {
		if d.Value != 0 && !slices.Contains(recorded.Draws, d) {
			return d.Name
		}
	}
	return ""
}

// ConfigOf returns the Config with which the seed of r shows the same failure again, and ends there.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
