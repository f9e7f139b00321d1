package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/property"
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
	// Either the bug is fixed, or a change has put it out of the reach of these runs.
	NotReproduced ReplayState = "no longer reproduces"
	// Unreadable means that the file cannot be loaded, or is for another client.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file fails, in any way.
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

	// Result is that of the run that decides: a fuzzed run if one fails, and otherwise the run of the file itself.
	Result sim.Result `json:"result"`
	// File is a recording of that run, for callers that want to see its events or to shrink it.
	File *replay.File `json:"-"`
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
// property. A file of a run that passed gets fuzzed runs only if it diverges, and fails if one of them violates any
// property.
func (s *Session) Replay(f *replay.File, repeat bool) Replayed {
	if !s.CanRun(f.Spec) {
		why := fmt.Sprintf("recorded with the client %.200q", f.ClientName())
		return Replayed{State: Unreadable, Why: why, Result: sim.Result{Seed: f.Seed, Spec: f.Spec}, File: f}
	}

	recorded, res, diverged := f.Replay(s, sim.Config{Repeat: repeat})
	r := Replayed{State: Passes, Result: res, File: recorded}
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
		return *failure
	}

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

// The bounds of the fuzzed runs of one file. They count steps and not time, so that all machines make the same runs.
const (
	fuzzedRunsMax   = 1000
	fuzzedRunsMin   = 30      // even a slow client gets so many runs, unless they are long
	fuzzedDivisor   = 10      // all runs together get a shrink's budget divided by this: a second with the core
	fuzzedStepsMax  = 100_000 // the steps of one run, which must be short enough to record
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

	others     int    // the runs that have failed, but not under the property of the file
	firstOther string // the property of the first such run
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
	return &search{session: s, file: f, kept: kept, stepsMax: min(2*steps+fuzzedStepsMore, fuzzedStepsMax)}
}

// run makes fuzzed runs until one fails the file or the budget is spent. It returns nil in the second case.
func (x *search) run() *Replayed {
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
		case res.Verdict == sim.Unknown: // The run has reached stepsMax, which shows no bug.
		case x.failsFile(&res):
			if failure := x.failure(res, c.Source); failure != nil {
				return failure
			}
		default:
			x.others++
			x.firstOther = cmp.Or(x.firstOther, res.Property)
		}
		if res.Crashed() {
			x.crashes++
		}
	}
	return nil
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
		if x.file.Seeded {
			// On this build the seed may not even draw the scenario that failed, so try another seed altogether.
			c.Source = nil
			return x.file.Seed + uint64(number), c
		}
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

// failure returns the outcome of a file whose latest fuzzed run has failed, with draws from the given source. It
// returns nil if that run went by places, and the draws that it has come to do not fail.
func (x *search) failure(res sim.Result, source choice.Source) *Replayed {
	// The search does not record its runs, so make this one again.
	seed, c := x.fuzzedRun(x.runs)
	locator, byPlaces := source.(*cluster.Locator)
	if byPlaces {
		var found choice.Replay
		found.Reset(locator.Draws)
		c.Source = &found
	}
	file, again, _ := replay.Record(x.session, seed, c)
	if byPlaces && again.ID() != res.ID() {
		return nil
	}

	r := &Replayed{State: StillFails, Result: res, File: file}
	r.Why = fmt.Sprintf("its own run passes, but fuzzed run %d does not", x.runs)
	if res.Property != x.file.Property {
		r.State = FailsDifferently
	}
	return r
}

// note says what a search without a failure has tried.
func (x *search) note() string {
	switch {
	case x.others > 0:
		return fmt.Sprintf("none of %d fuzzed runs violates %s, but %d failed in another way, the first under %s",
			x.runs, x.file.Property, x.others, x.firstOther)
	case !x.file.Fails():
		return fmt.Sprintf("the run leaves its recording, and none of %d fuzzed runs fails", x.runs)
	}
	return fmt.Sprintf("none of %d fuzzed runs fails", x.runs)
}

// ConfigOf returns the Config with which the seed of r shows the same failure again, and ends there.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
