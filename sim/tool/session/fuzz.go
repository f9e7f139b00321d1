package session

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/locate"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

// Limits on fuzzing a single file. Budgets are in steps rather than time, so every machine performs the same runs.
const (
	fuzzedRunsMax     = 1000
	fuzzedRunsMin     = 30      // minimum even for slow clients, unless the runs are long
	fuzzedDivisor     = 10      // fuzzing budget = shrink budget / fuzzedDivisor (about a second for the core)
	recordableSteps   = 100_000 // runs up to this length always fit in a replay file
	fuzzedStepsMargin = 1000    // a run's step limit is twice the recorded length plus this margin
	repetitionsCost   = 50      // step cost multiplier for runs with [sim.Config.Repeat]
)

// A fuzzer fuzzes a replay file after its recorded run passes.
type fuzzer struct {
	session  *Session
	simulate func(worker.Simulation) (worker.Outcome, error)
	file     *replay.File
	stepsMax int64 // step limit per run

	// kept holds the draws that the replay made before it diverged from the recording. It always includes the initial
	// draws, which choose the configuration and fault rates. Each fuzzed run reuses a prefix of kept.
	kept []choice.Draw

	runs    int   // number of runs so far
	steps   int64 // steps charged to the budget so far
	crashes int   // number of runs that crashed or hung

	others    []replay.Recording // see Account.Others
	failure   *replay.Recording  // the latest run that satisfies failsFile, or nil
	failedRun int                // the number of the fuzzed run stored in failure
}

// newFuzzer returns a fuzzer for f, given the replay of its own run. It is not nil even after an error.
func (x *investigation) newFuzzer(f *replay.File, own *replay.Recording) (*fuzzer, error) {
	steps := f.Step
	if !f.Fails() { // There is no failing step, so use the length of the run.
		steps = own.Result.Steps
	}
	z := &fuzzer{session: x.session, simulate: x.simulate, file: f, stepsMax: 2*steps + fuzzedStepsMargin}

	z.kept = own.File.Draws
	if f.Seeded {
		// The file contains only a seed, which may produce a different run on this build. Reuse only the initial draws,
		// which choose the scenario's settings and are the least likely to have changed.
		firstStep := worker.Simulation{File: own.File, Config: sim.Config{StepsMax: 1}, Draws: worker.Always}
		start, err := x.simulate(firstStep)
		if err != nil {
			return z, err
		}
		z.kept = start.File.Draws[:choice.ScenarioDraws(start.File.Draws)]
	} else if d, ok := errors.AsType[*choice.Divergence](own.Diverged); ok {
		beforeDivergence := min(d.Made, len(z.kept))
		z.kept = z.kept[:max(choice.ScenarioDraws(z.kept), beforeDivergence)]
	}
	return z, nil
}

// run fuzzes the replay file until it has recorded a failure that satisfies failsFile, or has spent its budget.
func (z *fuzzer) run() error {
	for z.hasBudget() {
		z.runs++
		out, isExact, err := z.fuzzedRun(z.runs)
		if out.File == nil {
			return err
		}
		res := &out.Result
		z.charge(res)

		hasSameID := func(other replay.Recording) bool { return other.Result.ID() == res.ID() }
		switch {
		case !res.Fails():
		case res.Verdict == sim.Unknown: // A limit is not a bug. Usually the run went far past the recorded failure.
		case z.failsFile(res):
			z.failure, z.failedRun = &out, z.runs
			if isExact {
				return err
			}
		case !slices.ContainsFunc(z.others, hasSameID):
			z.others = append(z.others, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// charge deducts a fuzzed run from the budget.
func (z *fuzzer) charge(res *sim.Result) {
	steps := z.session.runner.StartSteps() + res.Steps
	if property.NeedsRepeat(z.file.Property) {
		steps *= repetitionsCost
	}
	z.steps += steps
	if res.Crashed() {
		z.crashes++
	}
}

// failsFile reports whether a fuzzed run's failure should cause the file to fail.
func (z *fuzzer) failsFile(res *sim.Result) bool {
	switch {
	case !z.file.Fails(): // The file records a passing run, so any failure counts.
		return true
	case Untestable(res) != nil: // Otherwise a driver that cannot be tested would pass, as if it were fixed.
		return true
	}
	return z.file.Expects(*res)
}

// hasBudget reports whether the fuzzer is still within its crash, run and step limits.
func (z *fuzzer) hasBudget() bool {
	if z.crashes == worker.CrashesMax { // Each crash can take seconds.
		return false
	}

	// Slow clients get a smaller step budget. For a driver, that budget would allow only about five runs, which is too
	// few. Apply the full budget until fuzzedRunsMin runs are done, and the reduced budget after that.
	coreBudget := z.session.shrinkSteps() / fuzzedDivisor
	if z.runs < fuzzedRunsMin {
		return z.steps < int64(coreBudget)
	}
	return z.runs < fuzzedRunsMax && z.steps < z.session.budget(coreBudget)
}

// fuzzedRun performs a fuzzed run, and reports whether its file repeats its failure. Runs are numbered from 1. The file
// is nil if there is no result.
//
// Each run reuses some of the draws in z.kept and then continues at random. Successive runs reuse all of the draws, a
// random prefix, or only the draws that choose the scenario.
//
// Shorter prefixes help because we may detect a divergence late: we compare only the labels of draws, and many draws
// share a label. By the end of z.kept, the run may already have missed its chance to trigger the bug.
func (z *fuzzer) fuzzedRun(number int) (_ replay.Recording, isExact bool, err error) {
	file := *z.file
	file.Comment = ""
	s := worker.Simulation{File: &file, Config: sim.Config{StepsMax: z.stepsMax}, Draws: worker.IfItFails}
	isSteered := len(file.Preemptions) > 0 && !property.NeedsRepeat(file.Property) && !z.session.runner.UsesWorker()

	all, scenarioOnly := len(z.kept), choice.ScenarioDraws(z.kept)
	switch {
	case file.Seeded && (number%3 == 0 || z.stepsMax > recordableSteps):
		// For a seed-only file, try a new seed on every third run, because the original seed may now generate different
		// scenario settings. If the run may be too long to record, always use a new seed, since the seed is all we can
		// save.
		file.Seed += uint64(number)
	case isSteered && number%2 == 1:
		return z.steeredRun(s, number/2)
	case number%3 == 1:
		s.Branch, file.Draws = uint64(number), z.kept
	case number%3 == 2: // a pseudorandom length between scenarioOnly and all
		keep := scenarioOnly + int(choice.Mix(uint64(number))%uint64(all-scenarioOnly+1))
		s.Branch, file.Draws = uint64(number), z.kept[:keep]
	default:
		s.Branch, file.Draws = uint64(number), z.kept[:scenarioOnly]
	}
	file.Seeded = s.Branch == 0
	out, err := z.simulate(s)
	return out.Recording, true, err
}

// steeredRun is a fuzzed run that preempts a guest at the same code locations as the recorded run did. A replay has
// only the draws to go by, so it may not repeat such a run's failure.
func (z *fuzzer) steeredRun(s worker.Simulation, number int) (run replay.Recording, isExact bool, err error) {
	locator := z.preemptionSource(number)
	c := sim.Config{Spec: z.file.Spec, Source: locator, StepsMax: z.stepsMax, FailFast: true}
	if run.Result, err = z.session.Run(z.file.Seed, c); err != nil {
		return replay.Recording{}, false, err
	}
	run.File = replay.OfSeed(&run.Result)
	run.File.Seeded, run.File.Draws = false, locator.Draws
	run.File.ShrunkFrom, run.Result.ShrunkFrom = z.file.ShrunkFrom, z.file.ShrunkFrom
	if !run.Result.Fails() || run.Result.Verdict == sim.Unknown {
		return run, false, nil
	}

	s.File, s.Draws = run.File, worker.Always
	replayed, err := z.simulate(s)
	if err != nil {
		return run, false, err
	}
	run.File = replayed.File
	return run, run.File.Expects(run.Result), nil
}

// Fuzzed runs target only the last targetsMax preemptions in a file, because the preemption that triggers a race
// usually occurs shortly before the failure.
const targetsMax = 4

// preemptionSource returns a source that preempts the guest at the same code locations as in the recorded run.
//
// The run number selects a strategy:
//
//   - Runs 0 and 1 replay all of the file's draws.
//   - Each later run replays a prefix of the draws and targets one of the last few recorded locations. It preempts the
//     guest in every step that reaches the target.
//
// Odd-numbered runs ignore the calling function when matching locations, in case the function was renamed.
func (z *fuzzer) preemptionSource(number int) *locate.Locator {
	branch := new(choice.Branch)
	draws, preemptions := z.file.Draws, z.file.Preemptions
	l := &locate.Locator{Source: branch, Follow: preemptions, AnyCaller: number%2 == 1}
	if round := number / 2; round > 0 {
		scenarioOnly := choice.ScenarioDraws(draws)
		draws = draws[:scenarioOnly+int(choice.Mix(uint64(number))%uint64(len(draws)-scenarioOnly+1))]
		l.Aim = &preemptions[len(preemptions)-1-(round-1)%min(len(preemptions), targetsMax)]
	}
	l.Followed = locate.Distances(draws)
	branch.Reset(draws, uint64(number))
	return l
}

// note summarizes fuzzing that did not cause the file to fail.
func (z *fuzzer) note() string {
	switch {
	case len(z.others) > 0:
		return fmt.Sprintf("none of %d fuzzed runs fails with its ID, but some fail in another way", z.runs)
	case !z.file.Fails():
		return fmt.Sprintf("the run diverges from its recording, and none of %d fuzzed runs fails", z.runs)
	}
	return fmt.Sprintf("none of %d fuzzed runs fails", z.runs)
}
