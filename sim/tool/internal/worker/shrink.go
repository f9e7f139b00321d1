package worker

import (
	"cmp"

	"ticketing/sim"
	"ticketing/sim/adapter"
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

// CrashesMax is the number of crashes or hangs after which a sweep, a shrink or the fuzzing of a replay file gives up.
// It is low because each one can take seconds to detect, which no budget of steps accounts for.
const CrashesMax = 5

// ShrinkProgress is a progress report from [Runner.Shrink].
type ShrinkProgress struct {
	Best    *shrink.Recording // the best run so far, or nil if unchanged since the previous report
	Steps   int64             // steps charged to the budget so far
	Ended   bool              // marks the final report, unless crashes cut the search short
	Minimal bool              // see [shrink.Result]
}

// shrinkReports is the number of periodic progress reports sent over a full shrink budget.
const shrinkReports = 200

// Shrink searches for a shorter run that fails the same way as f, given the known violations. The budget limits the
// total number of simulation steps.
//
// Shrink calls the report function periodically and once at the end, and stops early if the function returns false. The
// recording in a report is valid until a later report supplies a new one. If a candidate run crashes the worker
// process, or [CrashesMax] candidates crash a sandboxed client, shrinking ends and the caller should use the most
// recently reported recording.
func (r *Runner) Shrink(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	if r.process == nil {
		return r.shrinkHere(f, known, budget, report)
	}
	end, err := r.process.do(job{Shrink: &shrinkJob{File: f, Known: known, Budget: budget}}, func(m *message) bool {
		return report(*m.Progress)
	})
	if end.crash != nil {
		r.reportFailure(end.crash.result(unfinished(f.Seed, sim.Config{Spec: f.Spec, Known: known}), blameClient))
	}
	return err
}

// shrinkHere does the work of Shrink in this process.
func (r *Runner) shrinkHere(f *replay.File, known spec.Known, budget int64, report func(ShrinkProgress) bool) error {
	var runErr error // the first error from a candidate run; it stops the search
	crashes := 0
	run := func(name string, src choice.Source, stepsMax int64) shrink.Outcome {
		// Allow one extra step, which a run needs to detect that it has finished.
		c := sim.Config{Known: known, Source: src, StepsMax: stepsMax + 1, FailFast: true}
		c.Spec = scenario.With(f.Spec, name)
		res, err := r.runHere(f.Seed, c)
		runErr = cmp.Or(runErr, err)
		// CrashesMax limits failures that are slow to detect. A deadlock is detected immediately, so it does not count.
		if res.Crashed() && res.Symptom != adapter.SiteDeadlock {
			crashes++
		}
		late := property.OfHistory(res.Property) // History violations are detected only after the run ends.
		return shrink.Outcome{
			Fails: f.Expects(res), Violates: res.Verdict == sim.Violation,
			Step: res.Step, Steps: res.Steps, Faults: res.Injected, Late: late,
		}
	}

	var reported int64 // step count at the last report
	best, err := shrink.Shrink(shrink.Recording{Scenario: f.Scenario, Draws: f.Draws}, run, shrink.Options{
		Steps:      budget,
		StartSteps: r.StartSteps(),
		Scenarios:  scenario.Alternatives(f.Scenario),
		Progress: func(steps int64, improved *shrink.Recording) bool {
			if runErr != nil || crashes >= CrashesMax {
				return false
			}
			if improved == nil && steps < reported+budget/shrinkReports {
				return true
			}
			reported = steps
			return report(ShrinkProgress{Best: improved, Steps: steps})
		},
	})
	if err = cmp.Or(runErr, err); err == nil {
		ended := crashes < CrashesMax
		report(ShrinkProgress{Best: &best.Recording, Steps: reported, Ended: ended, Minimal: best.Minimal})
	}
	return err
}
