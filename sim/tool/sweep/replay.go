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
	// StillFails means that the run has the recorded failure, or that a fuzzed run violates the same property.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with another ID, or that it fails although it passed when it
	// was recorded.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that the run passes, as it did when it was recorded, and that no fuzzed run fails.
	Passes ReplayState = "passes"
	// NotReproduced means that the run of a recorded failure passes, and that no fuzzed run violates its property.
	// Either the bug is fixed, or a change has put it out of the reach of these runs. They may have failed in other
	// ways; see [Replayed.Others].
	NotReproduced ReplayState = "no longer reproduces"
	// Unreadable means that the file cannot be loaded, or is for another client.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file itself fails. [Replayed.Fails] also covers the other failures.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// CanRun reports whether spec is for the client of s. It is false if s is nil.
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
	Why   string      `json:"why,omitempty"` // explains State where Result does not

	// Recording is the run that fails the file, or else the first of Others, or else the file's own run.
	Recording
	// Others contains the other failures that were found along the way, with one run for each failure ID.
	Others []Recording `json:"others,omitempty"`
}

// Fails reports whether any run of the replay failed.
func (r *Replayed) Fails() bool { return r.State.Fails() || len(r.Others) > 0 }

// addOthers adds the failing runs whose IDs are new to r.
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

// A Recording is a run together with the replay file that repeats it.
type Recording struct {
	Result sim.Result   `json:"result"`
	File   *replay.File `json:"-"`
}

// Replay runs f as a test, which fails or passes. If repeat is set, the run of f has [sim.Config.Repeat].
//
// After a change to the client or the simulator, a run can ask for another draw than the next one in the file. It has
// then diverged, or left its recording, and goes on with the recorded draws that fit best (see [choice.Replay]).
//
// It means little if the run of a failure now passes, because any change to the client may have moved the run away from
// a bug that is still there. So Replay then makes a bounded number of fuzzed runs, which are the same every time. A
// fuzzed run keeps the scenario of f and some or all of its draws up to the divergence, and draws the rest anew. If f
// has preemptions, every other run looks for their places in the code. The file fails if a fuzzed run violates its
// property, and any other failure goes into [Replayed.Others]. A file of a run that passed gets fuzzed runs only if it
// diverges, and fails if one of them violates any property.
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
		return r // It is the very run that passed when it was recorded.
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
		r.Why = "the file holds only a seed, which may name another run on this build; " + r.Why
	}
	if lost := f.LostDraws(recorded); len(lost) > 0 {
		r.Why += "; the simulator no longer draws " + strings.Join(lost, ", ")
	}
	return r
}

// ReplayAccepting is like [Session.Replay], but known replaces the list of violations that f was recorded with. The
// State still reports whether the file's own failure reproduces, even if known accepts it.
func (s *Session) ReplayAccepting(known spec.Known, f *replay.File, repeat bool) Replayed {
	// A run ends at the first failure that counts, so it may take both lists to get as far as the file's own failure.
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

// The bounds of the fuzzed runs of one file. They count steps and not time, so that all machines make the same runs.
const (
	fuzzedRunsMax   = 1000
	fuzzedRunsMin   = 30      // even a slow client gets so many runs, unless they are long
	fuzzedDivisor   = 10      // all runs together get a shrink's budget divided by this: a second with the core
	recordableSteps = 100_000 // a run of this length is certain to fit in a replay file
	fuzzedStepsMore = 1000    // a run may take twice the steps that the failure took, and this many more
	repetitionsCost = 50      // a run with [sim.Config.Repeat] is charged so many times its steps
)

// A search makes the fuzzed runs of a replay file whose own run has passed.
type search struct {
	session  *Session
	file     *replay.File
	stepsMax int64 // the limit of each run

	// kept is the draws with which a fuzzed run may start: those of the file's own run until it left the recording. A
	// run first draws its scenario, which is its configuration and its fault rates, and kept always has all of that.
	kept []choice.Draw

	runs    int   // the runs so far
	steps   int64 // what the runs have cost
	crashes int   // the runs that have crashed or hung

	others []Recording // see Replayed.Others
}

// newSearch returns the search for f, given the outcome of its own run and the error of [replay.File.Replay].
func (s *Session) newSearch(f *replay.File, own *Replayed, diverged error) *search {
	kept := own.File.Draws
	if f.Seeded {
		// The file does not say what the seed drew on the build that saved it. The scenario is the part that is most
		// likely to be the same on this build.
		start, _, _ := replay.Record(s, f.Seed, sim.Config{Spec: f.Spec, StepsMax: 1}) // The Spec has just run.
		kept = start.Draws[:choice.ScenarioDraws(start.Draws)]
	} else if d, ok := errors.AsType[*choice.Divergence](diverged); ok {
		beforeDivergence := min(d.Made, len(kept))
		kept = kept[:max(choice.ScenarioDraws(kept), beforeDivergence)]
	}

	steps := f.Step
	if !f.Fails() { // The file has no step of a failure, so take the length of the run.
		steps = own.Result.Steps
	}
	return &search{session: s, file: f, kept: kept, stepsMax: 2*steps + fuzzedStepsMore}
}

// run makes fuzzed runs until one fails the file or the budget is spent. It returns nil if none fails the file.
func (x *search) run() (failure *Replayed) {
	for x.hasBudget() {
		x.runs++
		seed, c := x.fuzzedRun(x.runs)
		res, _ := x.session.Run(seed, c) // There is no error, because the Spec has run before.

		steps := x.session.runner.StartSteps() + res.Steps // Setting a run up takes time too.
		if c.Repeat {
			steps *= repetitionsCost
		}
		x.steps += steps

		switch {
		case !res.Fails():
		case res.Property == property.StepLimit: // The run went well past the recorded failure, which shows no bug.
		case x.failsFile(&res):
			run := x.record(res, c.Source)
			failure = x.failure(run)
			// The draws alone may not repeat a run that was steered to preemption points, so look for a better example.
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

// failsFile reports whether the failure of a fuzzed run counts against the file.
func (x *search) failsFile(res *sim.Result) bool {
	switch {
	case !x.file.Fails(): // The file is of a run that passed, so it is about no property in particular.
		return true
	case Untestable(res) != nil: // A driver that cannot be tested must not look as if its bug were fixed.
		return true
	}
	return res.Property == x.file.Property
}

// hasBudget reports whether the search is still within its limits of crashes, runs and steps.
func (x *search) hasBudget() bool {
	if x.crashes == crashesMax { // Each can take seconds.
		return false
	}

	// A slow client gets a smaller budget than the core. That of a driver would pay for only about five runs, so the
	// first runs of every client are held to the budget of the core instead.
	coreBudget := x.session.shrinkSteps() / fuzzedDivisor
	if x.runs < fuzzedRunsMin {
		return x.steps < int64(coreBudget)
	}
	return x.runs < fuzzedRunsMax && x.steps < x.session.budget(coreBudget)
}

// fuzzedRun returns the seed and the Config of the fuzzed run with the given number, which counts from 1.
//
// A replay notices a divergence only when the run asks for a draw with another label than the recorded one. Many draws
// have the same label, so a run can follow its recording for a while after the client has begun to do something else,
// and the bug may be out of reach by then. So the runs take turns in keeping all of x.kept, a part of it, and only the
// scenario.
func (x *search) fuzzedRun(number int) (seed uint64, c sim.Config) {
	c = sim.Config{Spec: x.file.Spec, StepsMax: x.stepsMax, FailFast: true, NewClients: true}
	c.Repeat = property.NeedsRepeat(x.file.Property)

	// On this build, a file's seed may not even draw the scenario that failed, so some runs use another seed. All do if
	// they may be too long to record, because only a seed can reproduce such a run.
	if x.file.Seeded && (number%3 == 0 || x.stepsMax > recordableSteps) {
		return x.file.Seed + uint64(number), c
	}

	var branch choice.Branch
	c.Source = &branch
	if places := x.file.Preemptions; len(places) > 0 && !c.Repeat && number%2 == 1 {
		c.Source = x.byPlaces(&branch, number/2)
		return x.file.Seed, c
	}

	all, scenarioOnly := len(x.kept), choice.ScenarioDraws(x.kept)
	var keep int
	switch number % 3 {
	case 1:
		keep = all
	case 2: // any length from scenarioOnly to all, chosen by a hash of the number
		keep = scenarioOnly + int(choice.Mix(uint64(number))%uint64(all-scenarioOnly+1))
	case 0:
		keep = scenarioOnly
	}

	branch.Reset(x.kept[:keep], uint64(number))
	return x.file.Seed, c
}

// aimsMax is how many of the last preemptions of a file fuzzed runs aim at. The one that provokes a race usually comes
// shortly before the failure.
const aimsMax = 4

// byPlaces returns the source of a fuzzed run that preempts a guest where the file's run did, by the places in the
// code. It resets branch for that. The runs with the numbers 0 and 1 keep all draws of the file. The others keep a
// part, and from there on preempt every step at one of the file's last places. Every other run ignores the callers.
func (x *search) byPlaces(branch *choice.Branch, number int) *cluster.Locator {
	draws, places := x.file.Draws, x.file.Preemptions
	l := &cluster.Locator{Recorder: choice.Recorder{Source: branch}, Follow: places, AnyCaller: number%2 == 1}
	if round := number / 2; round > 0 {
		scenarioOnly := choice.ScenarioDraws(draws)
		draws = draws[:scenarioOnly+int(choice.Mix(uint64(number))%uint64(len(draws)-scenarioOnly+1))]
		l.Aim = &places[len(places)-1-(round-1)%min(len(places), aimsMax)]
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
	file, _, _ := replay.Record(x.session, seed, c) // There is no error, because the Spec has run before.
	return Recording{res, file}
}

// failure returns the outcome of a file that its latest fuzzed run has failed.
func (x *search) failure(run Recording) *Replayed {
	r := &Replayed{State: StillFails, Recording: run}
	r.Why = fmt.Sprintf("its own run passes, but fuzzed run %d does not", x.runs)
	if run.Result.Property != x.file.Property {
		r.State = FailsDifferently
	}
	return r
}

// note says what a search without a failure has tried.
func (x *search) note() string {
	switch {
	case len(x.others) > 0:
		return fmt.Sprintf("none of %d fuzzed runs violates %s, but some fail in another way", x.runs, x.file.Property)
	case !x.file.Fails():
		return fmt.Sprintf("the run leaves its recording, and none of %d fuzzed runs fails", x.runs)
	}
	return fmt.Sprintf("none of %d fuzzed runs fails", x.runs)
}

// ConfigOf returns the Config with which the seed of r shows the same failure again, and ends there.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
