package session

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/locate"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

// ReplayState is the outcome of running a replay file on this build.
type ReplayState string

// The outcomes of a replay.
const (
	// StillFails means that the recorded failure recurs, in the recorded run or in a fuzzed run.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with a different ID, or that a run recorded as passing now fails.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that a run recorded as passing still passes, as do any fuzzed runs.
	Passes ReplayState = "passes"
	// NotReproduced means that neither the recorded run nor a fuzzed run fails with the recorded ID. Either the bug is
	// fixed or the runs did not trigger it. [Replayed.Others] lists any other failures found by fuzzing.
	NotReproduced ReplayState = "no longer reproduces"
	// Accepted means that [Session.Known] accepts the recorded failure, whether or not it recurs. [Replayed.Others]
	// lists the runs that fail in another way.
	Accepted ReplayState = "accepted as known"
	// Unreadable means that the file cannot be loaded, or that its client is not the session's or cannot be tested.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file itself fails. Use [Replayed.Fails] to include unrelated failures found during
// the replay.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// CanRun reports whether spec refers to the session's client.
func (s *Session) CanRun(spec sim.Spec) bool {
	own, _ := s.runner.Spec(sim.Spec{}) // The zero Spec is valid.
	return own.OnlyClient() == spec.OnlyClient()
}

// Replayed is the result of [Session.Replay].
type Replayed struct {
	State  ReplayState `json:"state"`
	Fuzzed bool        `json:"-"`             // the recorded run passed, and fuzzed runs followed
	Why    string      `json:"why,omitempty"` // explains State when it is not evident from Result

	// Recording is the most relevant run. If State is a failure, it is the run that failed. Otherwise it is Others[0],
	// or the passing replay if Others is empty.
	replay.Recording
	// Others lists unrelated failures found during the replay, one run per failure ID.
	Others []replay.Recording `json:"others,omitempty"`
}

// Fails reports whether any run of the replay failed.
func (r *Replayed) Fails() bool { return r.State.Fails() || len(r.Others) > 0 }

func containsID(runs []replay.Recording, id string) bool {
	return slices.ContainsFunc(runs, func(run replay.Recording) bool { return run.Result.ID() == id })
}

// Replay runs f as a regression test. The repeat argument sets [sim.Config.Repeat] for the recorded run.
//
// If the client or simulator has changed, the run may request different draws and diverge from the recording. The run
// then continues with the recorded draws that match best (see [choice.Replay]).
//
// A passing replay does not prove that the bug is fixed, because an unrelated change may have masked it. Replay
// therefore tries a bounded, deterministic series of variations, called fuzzed runs. The test fails if a fuzzed run
// fails with the recorded ID. Other failures are listed in [Replayed.Others].
//
// Each fuzzed run reuses f's scenario and some or all of the draws before the divergence, then continues at random. If
// f records preemptions, half of the fuzzed runs preempt the client at the same code locations.
//
// If f records a passing run, it is fuzzed only when the replay diverges. In that case, the test fails if a fuzzed run
// violates any property.
//
// Known violations fail neither the recorded run nor the fuzzed runs, even if f records one of them; see [Accepted].
//
// After an error, the result holds only the failures that were found until then.
func (s *Session) Replay(f *replay.File, repeat bool) (Replayed, error) {
	_, err := s.runner.Spec(f.Spec)
	if !s.CanRun(f.Spec) {
		err = fmt.Errorf("recorded with the client %.200q", f.ClientName())
	}
	if err != nil {
		notRun := replay.Recording{Result: sim.Result{Seed: f.Seed, Spec: f.Spec}, File: f}
		return Replayed{State: Unreadable, Why: err.Error(), Recording: notRun}, nil
	}

	own, err := s.ownRun(f, repeat)
	if err != nil {
		return Replayed{}, err
	}
	r := Replayed{Recording: own}
	switch res := &own.Result; {
	case res.Fails() && f.Expects(*res):
		r.State = StillFails
	case res.Fails() && s.Known.Accepts(f.ID()):
		r.State = Accepted
		// A run that continues past the accepted failure and then reaches a simulator limit is not another bug.
		if res.Verdict != sim.Unknown {
			r.Others = []replay.Recording{own}
		}
	case res.Fails():
		r.State = FailsDifferently
	case !f.Fails() && own.Diverged == nil:
		r.State = Passes // The run matches its recording exactly.
	default:
		return s.fuzz(f, own)
	}
	return r, nil
}

// ownRun returns the run that f holds. If f has only a seed and the run fails, the result has its draws. They come from
// this very run, because a second one might pass.
func (s *Session) ownRun(f *replay.File, repeat bool) (run replay.Recording, err error) {
	c := sim.Config{Spec: f.Spec, Repeat: repeat || property.NeedsRepeat(f.Property)}
	if !f.Seeded {
		return f.Replay(s, c)
	}
	if run.File, run.Result, err = replay.Record(s, f.Seed, c); err != nil {
		return run, err
	}
	if !run.Result.Fails() {
		run.File = replay.OfSeed(&run.Result)
	}
	run.File.Comment = f.Comment
	return run, nil
}

// fuzz returns the outcome of f's fuzzed runs, given that its own run passed.
func (s *Session) fuzz(f *replay.File, own replay.Recording) (Replayed, error) {
	x, err := s.newSearch(f, &own)
	if err != nil {
		return Replayed{}, err
	}
	if err = x.run(); err != nil && x.failure == nil {
		return Replayed{Others: x.others}, err
	}

	r := Replayed{State: Passes, Fuzzed: true, Recording: own, Others: x.others}
	if x.failure != nil {
		r.State, r.Recording = FailsDifferently, *x.failure
		if f.Expects(r.Result) {
			r.State = StillFails
		}
		r.Why = fmt.Sprintf("the recorded run passes, but fuzzed run %d does not", x.failedRun)
		return r, err
	}
	if len(r.Others) > 0 {
		r.Recording = r.Others[0]
	}
	if s.Known.Accepts(f.ID()) {
		r.State = Accepted
		return r, nil
	}
	if f.Fails() {
		r.State = NotReproduced
	}
	r.Why = x.note()
	if f.Seeded {
		r.Why = "the file holds only a seed, which may produce a different run on this build; " + r.Why
	}
	if lost := f.LostDraws(own.File); len(lost) > 0 {
		r.Why += "; the simulator no longer draws " + strings.Join(lost, ", ")
	}
	return r, nil
}

// Limits on fuzzing a single file. Budgets are in steps rather than time, so every machine performs the same runs.
const (
	fuzzedRunsMax     = 1000
	fuzzedRunsMin     = 30      // minimum even for slow clients, unless the runs are long
	fuzzedDivisor     = 10      // fuzzing budget = shrink budget / fuzzedDivisor (about a second for the core)
	recordableSteps   = 100_000 // runs up to this length always fit in a replay file
	fuzzedStepsMargin = 1000    // a run's step limit is twice the recorded length plus this margin
	repetitionsCost   = 50      // step cost multiplier for runs with [sim.Config.Repeat]
)

// A search fuzzes a replay file after its recorded run passes.
type search struct {
	session  *Session
	file     *replay.File
	stepsMax int64 // step limit per run

	// kept holds the draws that the replay made before it diverged from the recording. It always includes the initial
	// draws, which choose the configuration and fault rates. Each fuzzed run reuses a prefix of kept.
	kept []choice.Draw

	runs    int   // number of runs so far
	steps   int64 // steps charged to the budget so far
	crashes int   // number of runs that crashed or hung

	others    []replay.Recording // see Replayed.Others
	failure   *replay.Recording  // the latest run that satisfies failsFile, or nil
	failedRun int                // the number of the fuzzed run stored in failure
}

// newSearch returns a search for f, given the replay of its own run.
func (s *Session) newSearch(f *replay.File, own *replay.Recording) (*search, error) {
	kept := own.File.Draws
	if f.Seeded {
		// The file contains only a seed, which may produce a different run on this build. Reuse only the initial draws,
		// which choose the scenario's settings and are the least likely to have changed.
		start, _, err := replay.Record(s, f.Seed, sim.Config{Spec: f.Spec, StepsMax: 1})
		if err != nil {
			return nil, err
		}
		kept = start.Draws[:choice.ScenarioDraws(start.Draws)]
	} else if d, ok := errors.AsType[*choice.Divergence](own.Diverged); ok {
		beforeDivergence := min(d.Made, len(kept))
		kept = kept[:max(choice.ScenarioDraws(kept), beforeDivergence)]
	}

	steps := f.Step
	if !f.Fails() { // There is no failing step, so use the length of the run.
		steps = own.Result.Steps
	}
	return &search{session: s, file: f, kept: kept, stepsMax: 2*steps + fuzzedStepsMargin}, nil
}

// run fuzzes the replay file until it has recorded a failure that satisfies failsFile, or has spent its budget.
func (x *search) run() error {
	for x.hasBudget() {
		x.runs++
		seed, c := x.fuzzedRun(x.runs)
		res, err := x.session.Run(seed, c)
		if err != nil {
			return err
		}
		x.charge(&res, c.Repeat)

		// A limit is not a bug. Usually the run went far past the recorded failure.
		isBug := res.Fails() && res.Verdict != sim.Unknown
		isOther := !x.failsFile(&res)
		if !isBug || isOther && containsID(x.others, res.ID()) {
			continue
		}
		run, err := x.record(res, c.Source)
		if isOther {
			x.others = append(x.others, run)
		} else {
			x.failure, x.failedRun = &run, x.runs
		}
		if err != nil {
			return err
		}
		// Keep searching if the recording does not reproduce the failure. This can happen when a Locator forced the
		// preemptions, because a replay uses only the recorded draws.
		if _, steered := c.Source.(*locate.Locator); !isOther && (!steered || run.File.Expects(res)) {
			break
		}
	}
	return nil
}

// charge deducts a fuzzed run from the budget.
func (x *search) charge(res *sim.Result, repeated bool) {
	steps := x.session.runner.StartSteps() + res.Steps
	if repeated {
		steps *= repetitionsCost
	}
	x.steps += steps
	if res.Crashed() {
		x.crashes++
	}
}

// failsFile reports whether a fuzzed run's failure should cause the file to fail.
func (x *search) failsFile(res *sim.Result) bool {
	switch {
	case !x.file.Fails(): // The file records a passing run, so any failure counts.
		return true
	case Untestable(res) != nil: // Otherwise a driver that cannot be tested would pass, as if it were fixed.
		return true
	}
	return x.file.Expects(*res)
}

// hasBudget reports whether the search is still within its crash, run and step limits.
func (x *search) hasBudget() bool {
	if x.crashes == worker.CrashesMax { // Each crash can take seconds.
		return false
	}

	// Slow clients get a smaller step budget. For a driver, that budget would allow only about five runs, which is too
	// few. Apply the full budget until fuzzedRunsMin runs are done, and the reduced budget after that.
	coreBudget := x.session.shrinkSteps() / fuzzedDivisor
	if x.runs < fuzzedRunsMin {
		return x.steps < int64(coreBudget)
	}
	return x.runs < fuzzedRunsMax && x.steps < x.session.budget(coreBudget)
}

// fuzzedRun returns the seed and Config for a fuzzed run. Runs are numbered from 1.
//
// Each run reuses some of the draws in x.kept and then continues at random. Successive runs reuse all of the draws, a
// random prefix, or only the draws that choose the scenario.
//
// Shorter prefixes help because we may detect a divergence late: we compare only the labels of draws, and many draws
// share a label. By the end of x.kept, the run may already have missed its chance to trigger the bug.
func (x *search) fuzzedRun(number int) (seed uint64, c sim.Config) {
	c = sim.Config{Spec: x.file.Spec, StepsMax: x.stepsMax, FailFast: true}
	c.Repeat = property.NeedsRepeat(x.file.Property)

	// For a seed-only file, try a new seed on every third run, because the original seed may now generate different
	// scenario settings. If the run may be too long to record, always use a new seed, since the seed is all we can
	// save.
	if x.file.Seeded && (number%3 == 0 || x.stepsMax > recordableSteps) {
		return x.file.Seed + uint64(number), c
	}

	var branch choice.Branch
	c.Source = &branch
	if preemptions := x.file.Preemptions; len(preemptions) > 0 && !c.Repeat && number%2 == 1 {
		c.Source = x.preemptionSource(&branch, number/2)
		return x.file.Seed, c
	}

	all, scenarioOnly := len(x.kept), choice.ScenarioDraws(x.kept)
	var keep int
	switch number % 3 {
	case 1:
		keep = all
	case 2: // a pseudorandom length between scenarioOnly and all
		keep = scenarioOnly + int(choice.Mix(uint64(number))%uint64(all-scenarioOnly+1))
	case 0:
		keep = scenarioOnly
	}

	branch.Reset(x.kept[:keep], uint64(number))
	return x.file.Seed, c
}

// Fuzzed runs target only the last targetsMax preemptions in a file, because the preemption that triggers a race
// usually occurs shortly before the failure.
const targetsMax = 4

// preemptionSource returns a source that preempts the guest at the same code locations as in the recorded run. It
// resets the given Branch and uses it as the underlying source.
//
// The run number selects a strategy:
//
//   - Runs 0 and 1 replay all of the file's draws.
//   - Each later run replays a prefix of the draws and targets one of the last few recorded locations. It preempts the
//     guest in every step that reaches the target.
//
// Odd-numbered runs ignore the calling function when matching locations, in case the function was renamed.
func (x *search) preemptionSource(branch *choice.Branch, number int) *locate.Locator {
	draws, preemptions := x.file.Draws, x.file.Preemptions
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

// record repeats the latest fuzzed run to record it. res is its result, and source supplied its draws. After an error,
// the recording has the file that was fuzzed, because that file still leads to the failure.
func (x *search) record(res sim.Result, source choice.Source) (replay.Recording, error) {
	seed, c := x.fuzzedRun(x.runs)
	if locator, ok := source.(*locate.Locator); ok {
		var found choice.Replay
		found.Reset(locator.Draws)
		c.Source = &found
	}
	file, _, err := replay.Record(x.session, seed, c)
	if err != nil {
		return replay.Recording{Result: res, File: x.file}, err
	}
	file.ShrunkFrom, res.ShrunkFrom = x.file.ShrunkFrom, x.file.ShrunkFrom
	return replay.Recording{Result: res, File: file}, nil
}

// note summarizes a search that did not cause the file to fail.
func (x *search) note() string {
	switch {
	case len(x.others) > 0:
		return fmt.Sprintf("none of %d fuzzed runs fails with its ID, but some fail in another way", x.runs)
	case !x.file.Fails():
		return fmt.Sprintf("the run diverges from its recording, and none of %d fuzzed runs fails", x.runs)
	}
	return fmt.Sprintf("none of %d fuzzed runs fails", x.runs)
}

// ConfigOf returns a Config that, with r's seed, reproduces r's failure and then stops.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
