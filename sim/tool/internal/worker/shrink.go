package worker

import (
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/shrink"
	"ticketing/sim/tool/replay"
)

// simulatorStartSteps is roughly how many steps take as long as setting up a simulation.
const simulatorStartSteps = 24

// StartSteps returns the cost of starting a run, measured in steps. A search whose budget is in steps charges it for
// every run, besides the steps of the run. Otherwise the budget would not bound the time, because a very short run
// takes longer to start than to finish.
func (r *Runner) StartSteps() int64 { return simulatorStartSteps + r.Adapter.StartSteps }

// Shrinking is the progress of a search for a shorter run.
type Shrinking struct {
	Draws   []choice.Draw // the best run so far, or nil if it is the same as in the previous report
	Steps   int64         // the part of the budget that is spent
	Ended   bool          // this is the last report, which a search that crashes its process never makes
	Minimal bool          // the search has ended because no single change shortens the run further
}

// shrinkReports is how often a search reports its progress if it spends its whole budget.
const shrinkReports = 200

// Shrink searches for a shorter run with the failure of f, for up to budget simulation steps. It reports its progress
// now and then, and at the end. It stops early once report returns false. The reported draws are valid until others are
// reported. If a candidate crashes the worker process, the last report stands.
func (r *Runner) Shrink(f *replay.File, budget int64, report func(Shrinking) bool) error {
	if r.process == nil {
		return r.shrinkHere(f, budget, report)
	}
	_, err := r.process.do(job{Shrink: &shrinkJob{File: f, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	return err
}

// shrinkHere does the work of Shrink in this process.
func (r *Runner) shrinkHere(f *replay.File, budget int64, report func(Shrinking) bool) error {
	run := func(src choice.Source, stepsMax int64) shrink.Outcome {
		// A run of exactly stepsMax steps needs one more step to find that it has finished.
		res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: src, StepsMax: stepsMax + 1, FailFast: true})
		late := property.OfHistory(res.Property) // Such a failure does not end the run.
		return shrink.Outcome{Fails: f.Expects(res), Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: late}
	}

	// To save time, the runs reuse their clients. If a client keeps state across a Reset, a candidate can fail only
	// because of an earlier one. So a candidate must fail again with new clients before it becomes the best. A
	// Sandboxed client starts every run afresh, and needs none of this.
	var confirm func(draws []choice.Draw) bool
	if !r.Adapter.Sandboxed {
		confirm = func(draws []choice.Draw) bool { return r.failsWithNewClients(f, draws) }

		// The first run, that of f itself, is not confirmed. Discard the clients of earlier jobs, so that it gets new
		// ones.
		if err := r.local.Close(); err != nil {
			return err
		}
	}

	var reported int64 // the steps that were spent at the latest report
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
		report(Shrinking{Draws: best.Draws, Steps: reported, Ended: true, Minimal: best.Minimal})
	}
	return err
}

// failsWithNewClients reports whether a run with new clients makes exactly the given draws, and has the failure of f.
func (r *Runner) failsWithNewClients(f *replay.File, draws []choice.Draw) bool {
	var src choice.Replay
	src.Reset(draws)
	res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: &src, FailFast: true, NewClients: true})
	return f.Expects(res) && src.Divergence() == nil && src.Left() == 0
}
