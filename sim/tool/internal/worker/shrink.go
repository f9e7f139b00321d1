package worker

import (
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/internal/shrink"
	"ticketing/sim/tool/replay"
)

// simulatorStartSteps is the approximate cost of setting up a simulation, in steps.
const simulatorStartSteps = 24

// StartSteps returns the cost of setting up a run, expressed as an equivalent number of steps. Shrinking and fuzzing
// deduct this cost from their step budgets for every run. Very short runs spend most of their time in setup, so a
// budget that counted only real steps would not limit the running time.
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

// Shrink searches for a shorter run that fails the same way as f, given the known violations. The budget limits the
// total number of simulation steps.
//
// Shrink calls the report function periodically and once at the end, and stops early if the function returns false. The
// Draws slice in a report is valid until a later report supplies a new one. If a candidate run crashes the worker
// process, shrinking ends and the caller should use the most recently reported draws.
func (r *Runner) Shrink(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	if r.process == nil {
		return r.shrinkHere(f, known, budget, report)
	}
	_, err := r.process.do(job{Shrink: &shrinkJob{File: f, Known: known, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	return err
}

// shrinkHere does the work of Shrink in this process.
func (r *Runner) shrinkHere(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	run := func(src choice.Source, stepsMax int64) shrink.Outcome {
		// Allow one extra step, which a run needs to detect that it has finished.
		c := sim.Config{Spec: f.Spec, Known: known, Source: src, StepsMax: stepsMax + 1, FailFast: true}
		res := r.runHere(f.Seed, c)
		late := property.OfHistory(res.Property) // History violations are detected only after the run ends.
		return shrink.Outcome{Fails: f.Expects(res), Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: late}
	}

	// For speed, client instances are reset and reused between runs. If Reset leaves some state behind, a candidate run
	// may fail only because of an earlier run. Confirm each smaller run with new clients before accepting it. Sandboxed
	// clients always start from a clean state and need no confirmation.
	var confirm func(draws []choice.Draw) bool
	if !r.Adapter.Sandboxed {
		confirm = func(draws []choice.Draw) bool { return r.failsWithNewClients(f, known, draws) }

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
func (r *Runner) failsWithNewClients(f *replay.File, known spec.Known, draws []choice.Draw) bool {
	var src choice.Replay
	src.Reset(draws)
	res := r.runHere(f.Seed, sim.Config{Spec: f.Spec, Known: known, Source: &src, FailFast: true, NewClients: true})
	return f.Expects(res) && src.Divergence() == nil && src.Left() == 0
}
