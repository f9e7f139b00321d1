package sweep

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

// ReplayState is the outcome of running a replay file on this build.
type ReplayState string

// The outcomes of a replay.
const (
	// StillFails means that the recorded failure recurs, or that a fuzzed run violates the same property.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with a different ID, or that a run recorded as passing now fails.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that a run recorded as passing still passes, as do any fuzzed runs.
	Passes ReplayState = "passes"
	// NotReproduced means that a run recorded as failing now passes and no fuzzed run violates the same property.
	// Either the bug is fixed or these runs no longer trigger it. Fuzzed runs may still have failed in other ways; see
	// [Replayed.Others].
	NotReproduced ReplayState = "no longer reproduces"
	// Unreadable means that the file cannot be loaded, or is for another client.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file itself fails. Use [Replayed.Fails] to include unrelated failures found during
// the replay.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// CanRun reports whether spec refers to the session's client. It returns false if s is nil.
func (s *Session) CanRun(spec sim.Spec) bool {
	if s == nil {
		return false
	}
	own, _ := s.runner.Spec(sim.Spec{}) // The zero Spec is valid.
	return own.OnlyClient() == spec.OnlyClient()
}

// Replayed is the result of [Session.Replay].
type Replayed struct {
	State ReplayState `json:"state"`
	Why   string      `json:"why,omitempty"` // explains State when it is not evident from Result

	// Recording is the run that caused the file to fail. If there is none, it is Others[0] or, if Others is empty, the
	// file's own run.
	Recording
	// Others lists unrelated failures found during the replay, one run per failure ID.
	Others []Recording `json:"others,omitempty"`
}

// Fails reports whether any run of the replay failed.
func (r *Replayed) Fails() bool { return r.State.Fails() || len(r.Others) > 0 }

// addOthers adds failing runs to r.Others, skipping failure IDs that r already contains.
func (r *Replayed) addOthers(runs ...Recording) {
	for _, run := range runs {
		switch id := run.Result.ID(); {
		case !r.Fails():
			r.Recording = run
		case id == r.Result.ID() || containsID(r.Others, id):
			continue
		}
		r.Others = append(r.Others, run)
	}
}

func containsID(runs []Recording, id string) bool {
	return slices.ContainsFunc(runs, func(run Recording) bool { return run.Result.ID() == id })
}

// A Recording pairs a run's result with the replay file that reproduces it.
type Recording struct {
	Result sim.Result   `json:"result"`
	File   *replay.File `json:"-"`
}

// Replay runs f as a regression test. The repeat argument sets [sim.Config.Repeat] for the recorded run.
//
// After a change to the client or simulator, the run may diverge from the recording by requesting a draw other than the
// next one in the file. It then continues with the best-matching recorded draws (see [choice.Replay]).
//
// If a recorded failure now passes, the bug is not necessarily fixed: an unrelated change may have steered the run
// around it. Replay therefore follows up with a bounded, deterministic series of fuzzed runs. Each keeps f's scenario
// and some or all of the draws before the divergence, and randomizes the rest. If f records preemptions, every second
// run targets the same preemption points. The file fails if a fuzzed run violates the recorded property; other failures
// are listed in [Replayed.Others].
//
// A file that records a passing run is fuzzed only if it diverges, and fails if a fuzzed run violates any property.
func (s *Session) Replay(f *replay.File, repeat bool) Replayed {
	_, err := s.runner.Spec(f.Spec)
	if !s.CanRun(f.Spec) {
		err = fmt.Errorf("recorded with the client %.200q", f.ClientName())
	}
	if err != nil {
		notRun := Recording{sim.Result{Seed: f.Seed, Spec: f.Spec}, f}
		return Replayed{State: Unreadable, Why: err.Error(), Recording: notRun}
	}

	recorded, res, diverged := f.Replay(s, sim.Config{Repeat: repeat})
	r := Replayed{State: Passes, Recording: Recording{res, recorded}}
	switch {
	case res.Fails() && f.Expects(res):
		r.State = StillFails
		return r
	case res.Fails():
		r.State = FailsDifferently
		return r
	case !f.Fails() && diverged == nil:
		return r // The run matches its recording exactly and still passes.
	}

	search := s.newSearch(f, &r, diverged)
	if failure := search.run(); failure != nil {
		failure.Others = search.others
		return *failure
	}

	r.addOthers(search.others...)
	r.Why = search.note()
	if f.Fails() {
		r.State = NotReproduced
	}
	if f.Seeded {
		r.Why = "the file holds only a seed, which may produce a different run on this build; " + r.Why
	}
	if lost := f.LostDraws(recorded); len(lost) > 0 {
		r.Why += "; the simulator no longer draws " + strings.Join(lost, ", ")
	}
	return r
}

// ReplayAccepting is like [Session.Replay], but uses known in place of the known violations recorded in f. State still
// reports whether the file's own failure reproduces, even if known accepts it.
func (s *Session) ReplayAccepting(known spec.Known, f *replay.File, repeat bool) Replayed {
	// A run stops at its first unaccepted violation, so reaching the recorded failure may require both lists.
	_, unrelated := known.Split([]string{f.ID()})
	file := *f
	file.Known = f.Known.Union(unrelated)
	r := s.Replay(&file, repeat)
	if file.Known == known {
		return r
	}

	// Look for failures that only the file's list accepts, or that follow the file's own failure.
	file.Known = known
	exact := s.Replay(&file, repeat)
	if exact.State.Fails() {
		r.addOthers(exact.Recording)
	}
	r.addOthers(exact.Others...)
	return r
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

	// kept holds the draws that the replayed run made before it diverged. Fuzzed runs start with a prefix of them. It
	// always includes all the scenario draws, which come first and determine the configuration and fault rates.
	kept []choice.Draw

	runs    int   // number of runs so far
	steps   int64 // steps charged to the budget so far
	crashes int   // number of runs that crashed or hung

	others []Recording // see Replayed.Others
}

// newSearch returns a search for f, given the outcome of replaying f and the error from [replay.File.Replay].
func (s *Session) newSearch(f *replay.File, own *Replayed, diverged error) *search {
	kept := own.File.Draws
	if f.Seeded {
		// A seed-only file records no draws, and the seed may produce a different run on this build. Keep just the
		// scenario draws, which are the least likely to have changed.
		start, _, _ := replay.Record(s, f.Seed, sim.Config{Spec: f.Spec, StepsMax: 1}) // The Spec is valid.
		kept = start.Draws[:choice.ScenarioDraws(start.Draws)]
	} else if d, ok := errors.AsType[*choice.Divergence](diverged); ok {
		beforeDivergence := min(d.Made, len(kept))
		kept = kept[:max(choice.ScenarioDraws(kept), beforeDivergence)]
	}

	steps := f.Step
	if !f.Fails() { // There is no failing step, so use the length of the run.
		steps = own.Result.Steps
	}
	return &search{session: s, file: f, kept: kept, stepsMax: 2*steps + fuzzedStepsMargin}
}

// run performs fuzzed runs until one causes the file to fail, and returns that outcome. It returns nil if the budget
// runs out first.
func (x *search) run() (failure *Replayed) {
	for x.hasBudget() {
		x.runs++
		seed, c := x.fuzzedRun(x.runs)
		res, _ := x.session.Run(seed, c) // Cannot fail: the Spec was already validated.

		steps := x.session.runner.StartSteps() + res.Steps // Charge for setup as well.
		if c.Repeat {
			steps *= repetitionsCost
		}
		x.steps += steps

		switch {
		case !res.Fails():
		case res.Property == property.StepLimit: // Not a bug: the run just went well past the recorded failure.
		case x.failsFile(&res):
			run := x.record(res, c.Source)
			failure = x.failure(run)
			// A run steered to preemption points may not be reproducible from its draws alone. In that case, keep
			// looking for a better example.
			if _, steered := c.Source.(*cluster.Locator); !steered || run.File.Expects(res) {
				return failure
			}
		case !containsID(x.others, res.ID()):
			x.others = append(x.others, x.record(res, c.Source))
		}
		if res.Crashed() {
			x.crashes++
		}
	}
	return failure
}

// failsFile reports whether a fuzzed run's failure should cause the file to fail.
func (x *search) failsFile(res *sim.Result) bool {
	switch {
	case !x.file.Fails(): // The file records a passing run, so any failure counts.
		return true
	case Untestable(res) != nil: // Do not mistake an untestable driver for a fixed bug.
		return true
	}
	return res.Property == x.file.Property
}

// hasBudget reports whether the search is still within its crash, run and step limits.
func (x *search) hasBudget() bool {
	if x.crashes == crashesMax { // Each crash can take seconds.
		return false
	}

	// Budgets are scaled down for slow clients, which would leave a driver with only about five runs. Use the unscaled
	// budget for the first fuzzedRunsMin runs.
	coreBudget := x.session.shrinkSteps() / fuzzedDivisor
	if x.runs < fuzzedRunsMin {
		return x.steps < int64(coreBudget)
	}
	return x.runs < fuzzedRunsMax && x.steps < x.session.budget(coreBudget)
}

// fuzzedRun returns the seed and Config for a fuzzed run. Runs are numbered from 1.
//
// Runs rotate between keeping all of x.kept, a prefix of it, and only the scenario. The shorter prefixes are needed
// because divergence is detected late, only when a draw's label differs from the recorded label. Many draws share a
// label, so by then the client may have been behaving differently for some time and the bug may be out of reach.
func (x *search) fuzzedRun(number int) (seed uint64, c sim.Config) {
	c = sim.Config{Spec: x.file.Spec, StepsMax: x.stepsMax, FailFast: true, NewClients: true}
	c.Repeat = property.NeedsRepeat(x.file.Property)

	// The file's seed may select a different scenario on this build, so every third run tries another seed. If runs may
	// be too long to record, always use a seed, since nothing else could reproduce them.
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

// targetsMax limits fuzzed runs to targeting the last few preemptions in a file. The preemption that triggers a race
// usually occurs shortly before the failure.
const targetsMax = 4

// preemptionSource resets branch and wraps it in a source that preempts the guest at the same code locations as the
// recorded run.
//
// Runs 0 and 1 keep all of the file's draws. Later runs keep a prefix, then preempt every subsequent step at one of the
// last recorded preemption points. Odd-numbered runs match a preemption point regardless of the calling function.
func (x *search) preemptionSource(branch *choice.Branch, number int) *cluster.Locator {
	draws, preemptions := x.file.Draws, x.file.Preemptions
	l := &cluster.Locator{Recorder: choice.Recorder{Source: branch}, Follow: preemptions, AnyCaller: number%2 == 1}
	if round := number / 2; round > 0 {
		scenarioOnly := choice.ScenarioDraws(draws)
		draws = draws[:scenarioOnly+int(choice.Mix(uint64(number))%uint64(len(draws)-scenarioOnly+1))]
		l.Aim = &preemptions[len(preemptions)-1-(round-1)%min(len(preemptions), targetsMax)]
	}
	l.Followed = cluster.Distances(draws)
	branch.Reset(draws, uint64(number))
	return l
}

// record repeats the latest fuzzed run to record it. res is its result, and source supplied its draws.
func (x *search) record(res sim.Result, source choice.Source) Recording {
	seed, c := x.fuzzedRun(x.runs)
	if locator, ok := source.(*cluster.Locator); ok {
		var found choice.Replay
		found.Reset(locator.Draws)
		c.Source = &found
	}
	file, _, _ := replay.Record(x.session, seed, c) // Cannot fail: the Spec was already validated.
	return Recording{res, file}
}

// failure returns the outcome to report when the latest fuzzed run causes the file to fail.
func (x *search) failure(run Recording) *Replayed {
	r := &Replayed{State: StillFails, Recording: run}
	r.Why = fmt.Sprintf("the recorded run passes, but fuzzed run %d does not", x.runs)
	if run.Result.Property != x.file.Property {
		r.State = FailsDifferently
	}
	return r
}

// note summarizes a search that did not cause the file to fail.
func (x *search) note() string {
	switch {
	case len(x.others) > 0:
		return fmt.Sprintf("none of %d fuzzed runs violates %s, but some fail in another way", x.runs, x.file.Property)
	case !x.file.Fails():
		return fmt.Sprintf("the run diverges from its recording, and none of %d fuzzed runs fails", x.runs)
	}
	return fmt.Sprintf("none of %d fuzzed runs fails", x.runs)
}

// ConfigOf returns a Config that, with r's seed, reproduces r's failure and then stops.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
