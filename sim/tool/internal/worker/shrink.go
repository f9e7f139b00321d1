package worker

import (
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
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
	Best    *shrink.Recording // the best run so far, or nil if unchanged since the previous report
	Steps   int64             // steps charged to the budget so far
	Ended   bool              // marks the final report, which is not sent if the process crashes
	Minimal bool              // see [shrink.Result]
}

// shrinkReports is the number of periodic progress reports sent over a full shrink budget.
const shrinkReports = 200

// Shrink searches for a shorter run that fails the same way as f, given the known violations. The budget limits the
// total number of simulation steps.
//
// Shrink calls the report function periodically and once at the end, and stops early if the function returns false. The
// recording in a report is valid until a later report supplies a new one. If a candidate run crashes the worker
// process, shrinking ends and the caller should use the most recently reported recording.
func (r *Runner) Shrink(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	if r.process == nil {
		return r.shrinkHere(f, known, budget, report)
	}
	_, err := r.do(job{Shrink: &shrinkJob{File: f, Known: known, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	return err
}

// shrinkHere does the work of Shrink in this process.
func (r *Runner) shrinkHere(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	run := func(name string, src choice.Source, stepsMax int64) shrink.Outcome {
		// Allow one extra step, which a run needs to detect that it has finished.
		c := sim.Config{Known: known, Source: src, StepsMax: stepsMax + 1, FailFast: true}
		c.Spec = scenario.With(f.Spec, name)
		res := r.runHere(f.Seed, c)
		late := property.OfHistory(res.Property) // History violations are detected only after the run ends.
		return shrink.Outcome{
			Fails: f.Expects(res), Violates: res.Verdict == sim.Violation,
			Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: late,
		}
	}

	// For speed, client instances are reset and reused between runs. If Reset leaves some state behind, a candidate run
	// may fail only because of an earlier run. Confirm each smaller run with new clients before accepting it. Sandboxed
	// clients always start from a clean state and need no confirmation.
	var confirm func(shrink.Recording) bool
	if !r.Adapter.Sandboxed {
		confirm = func(run shrink.Recording) bool { return r.failsWithNewClients(f, known, run) }

		// The initial replay of f skips confirmation, so discard any clients left over from earlier jobs.
		if err := r.local.Close(); err != nil {
			return err
		}
	}

	var reported int64 // step count at the last report
	best, err := shrink.Shrink(shrink.Recording{Scenario: f.Scenario, Draws: f.Draws}, run, shrink.Options{
		Steps:      budget,
		StartSteps: r.StartSteps(),
		Scenarios:  scenario.Alternatives(f.Scenario),
		Confirm:    confirm,
		Progress: func(steps int64, improved *shrink.Recording) bool {
			if improved == nil && steps < reported+budget/shrinkReports {
				return true
			}
			reported = steps
			return report(ShrinkProgress{Best: improved, Steps: steps})
		},
	})
	if err == nil {
		report(ShrinkProgress{Best: &best.Recording, Steps: reported, Ended: true, Minimal: best.Minimal})
	}
	return err
}

// failsWithNewClients reports whether run replays exactly and reproduces f's failure when it uses new clients.
func (r *Runner) failsWithNewClients(f *replay.File, known spec.Known, run shrink.Recording) bool {
	var src choice.Replay
	src.Reset(run.Draws)
	c := sim.Config{Known: known, Source: &src, FailFast: true, NewClients: true}
	c.Spec = scenario.With(f.Spec, run.Scenario)
	return f.Expects(r.runHere(f.Seed, c)) && src.Divergence() == nil && src.Left() == 0
}
