package worker

import (
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/shrink"
	"ticketing/sim/replay"
)

// StartSteps returns what starting a run costs, in steps. It outweighs the steps of a run that is nearly minimal.
func (r *Runner) StartSteps() int64 { return 24 + r.Adapter.StartSteps }

// Shrinking is the progress of a search for a shorter run.
type Shrinking struct {
	Draws   []choice.Draw // the best run so far, or nil if that has been reported
	Steps   int64         // the part of the budget that is spent
	Minimal bool          // the search has ended at a local minimum
}

// shrinkReports is how often a search reports its progress if it spends its whole budget.
const shrinkReports = 200

// Shrink searches for a shorter run with the failure of f, for up to budget simulation steps. It reports its progress
// now and then, and at the end. It stops early once report returns false. The reported draws are valid until others are
// reported. If a candidate crashes the worker process, the last report stands.
func (r *Runner) Shrink(f *replay.File, budget int64, report func(Shrinking) bool) error {
	if r.process != nil {
		_, err := r.process.do(job{Shrink: &shrinkJob{File: f, Budget: budget}}, func(m *message) bool {
			return report(*m.Progress)
		})
		return err
	}

	run := func(src choice.Source, stepsMax int64) shrink.Outcome {
		// A run of exactly stepsMax steps needs one more step to find that it has finished.
		res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: src, StepsMax: stepsMax + 1, FailFast: true})
		return shrink.Outcome{
			Fails: f.Expects(res), Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: res.Failure == nil,
		}
	}

	// The runs reuse their clients. If those keep state across a Reset, a candidate can fail because of an earlier one.
	confirm := func(draws []choice.Draw) bool {
		var src choice.Replay
		src.Reset(draws)
		res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: &src, FailFast: true, NewClients: true})
		return f.Expects(res) && src.Divergence() == nil && src.Left() == 0
	}
	if r.Adapter.Sandboxed {
		confirm = nil
	} else if err := r.local.Close(); err != nil { // The search starts with the original, which nothing confirms.
		return err
	}

	var reported int64
	best, err := shrink.Shrink(f.Draws, run, shrink.Options{
		Steps:      budget,
		StartSteps: r.StartSteps(),
		Confirm:    confirm,
		Progress: func(steps int64, improved []choice.Draw) bool {
			if improved == nil && steps < reported+budget/shrinkReports {
				return true
			}
			reported = steps
			return report(Shrinking{Draws: improved, Steps: steps})
		},
	})
	if err == nil {
		report(Shrinking{Draws: best.Draws, Steps: reported, Minimal: best.Minimal})
	}
	return err
}
