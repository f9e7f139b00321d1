package worker

import (
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/shrink"
	"ticketing/sim/tool/replay"
)

// simulatorStartSteps is the approximate cost of setting up a simulation, in steps.
const simulatorStartSteps = 24

// StartSteps returns the cost of starting a run, in steps. Searches charge it to their step budget for every run.
// Otherwise the budget would not bound their running time, because setup dominates very short runs.
func (r *Runner) StartSteps() int64 { return simulatorStartSteps + r.Adapter.StartSteps }

// ShrinkProgress is a progress report from [Runner.Shrink].
type ShrinkProgress struct {
	Draws   []choice.Draw // the best run so far, or nil if unchanged since the previous report
	Steps   int64         // steps charged to the budget so far
	Ended   bool          // marks the final report, which is not sent if the process crashes
	Minimal bool          // shrinking stopped because no single change shortens the run further
}

// shrinkReports is the number of periodic progress reports sent over a full shrink budget.
const shrinkReports = 200

// Shrink spends up to budget simulation steps searching for a shorter run that fails the same way as f. It calls report
// periodically and once at the end, and stops early if report returns false. Reported draws remain valid until new
// draws are reported. If a candidate crashes the worker process, the last reported run is the result.
func (r *Runner) Shrink(f *replay.File, budget int64, report func(ShrinkProgress) bool) error {
	if r.process == nil {
		return r.shrinkHere(f, budget, report)
	}
	_, err := r.process.do(job{Shrink: &shrinkJob{File: f, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	return err
}

// shrinkHere does the work of Shrink in this process.
func (r *Runner) shrinkHere(f *replay.File, budget int64, report func(ShrinkProgress) bool) error {
	run := func(src choice.Source, stepsMax int64) shrink.Outcome {
		// Allow one extra step, which a run needs to detect that it has finished.
		res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: src, StepsMax: stepsMax + 1, FailFast: true})
		late := property.OfHistory(res.Property) // History violations are detected only after the run ends.
		return shrink.Outcome{Fails: f.Expects(res), Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: late}
	}

	// Runs reuse clients for speed, so if a client keeps state across Reset, a candidate may fail only because of an
	// earlier run. Confirm each improvement with new clients before accepting it. Sandboxed clients always start from a
	// clean state and need no confirmation.
	var confirm func(draws []choice.Draw) bool
	if !r.Adapter.Sandboxed {
		confirm = func(draws []choice.Draw) bool { return r.failsWithNewClients(f, draws) }

		// The initial replay of f skips confirmation, so discard any clients left over from earlier jobs.
		if err := r.local.Close(); err != nil {
			return err
		}
	}

	var reported int64 // step count at the last report
	best, err := shrink.Shrink(f.Draws, run, shrink.Options{
		Steps:      budget,
		StartSteps: r.StartSteps(),
		Confirm:    confirm,
		Progress: func(steps int64, improved []choice.Draw) bool {
			if improved == nil && steps < reported+budget/shrinkReports {
				return true
			}
			reported = steps
			return report(ShrinkProgress{Draws: improved, Steps: steps})
		},
	})
	if err == nil {
		report(ShrinkProgress{Draws: best.Draws, Steps: reported, Ended: true, Minimal: best.Minimal})
	}
	return err
}

// failsWithNewClients reports whether draws replay exactly and reproduce f's failure when run with new clients.
func (r *Runner) failsWithNewClients(f *replay.File, draws []choice.Draw) bool {
	var src choice.Replay
	src.Reset(draws)
	res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Source: &src, FailFast: true, NewClients: true})
	return f.Expects(res) && src.Divergence() == nil && src.Left() == 0
}
