package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// ReplayState is the outcome of running a replay file on this build.
type ReplayState string

// The outcomes of a replay.
const (
	// StillFails means that the run has the recorded failure, or that a further run violates the same property.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with another ID, or that the file is of a run that passed.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that the run passes, and that no further run violates the property of the file.
	Passes ReplayState = "passes"
	// NotReproduced takes the place of Passes for a failure whose file holds only a seed. On this build the seed may
	// name another run altogether, so nothing shows that the bug is fixed.
	NotReproduced ReplayState = "not reproduced"
	// Unreadable means that the file cannot be loaded, or is for another client.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file fails, in any way.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// Runs reports whether spec is for the client of s. It is false if s is nil.
func (s *Session) Runs(spec sim.Spec) bool {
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

	// Result is that of the run that decides: a further run if one fails, and otherwise the run of the file itself.
	Result sim.Result `json:"result"`
	// File is a recording of that run, for callers that want to see its events or to shrink it.
	File *replay.File `json:"-"`
}

// Replay runs f as a test, which fails or passes. If repeat is set, the run of f has [sim.Config.Repeat].
//
// A run that leaves its recording goes on as [choice.Replay] says. That it passes means little, because any change to
// the client may have moved the run away from a bug that is still there. So Replay then makes a bounded number of
// further runs, which are the same every time. They keep the scenario of f and its draws up to the divergence, or some
// of those, and draw the rest anew. The file fails if one of them violates its property, or any property if it is of
// a run that passed.
func (s *Session) Replay(f *replay.File, repeat bool) Replayed {
	if !s.Runs(f.Spec) {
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
	if f.Seeded {
		r.State = NotReproduced
		r.Why = "the file holds only a seed, which may name another run on this build; " + r.Why
	}
	if lost := f.LostDraws(recorded); len(lost) > 0 {
		r.Why += "; the simulator no longer draws " + strings.Join(lost, ", ")
	}
	return r
}

// The bounds of the further runs of one file. They count steps and not time, so that all machines make the same runs.
const (
	furtherRunsMax   = 1000
	furtherRunsSlow  = 30      // what even a slow client gets, unless the runs are long
	furtherShare     = 10      // all runs together get one part in so many of ShrinkSteps: about a second with the core
	furtherStepsMax  = 100_000 // the steps of one run, which must be short enough to record
	furtherStepsMore = 1000    // a run may take twice the steps that the failure took, and this many more
	repetitionsCost  = 50      // a run with [sim.Config.Repeat] is charged so many times its steps
)

// A search makes the further runs of a replay file whose own run has passed.
type search struct {
	session  *Session
	file     *replay.File
	kept     []choice.Draw // what the file's own run drew until it left the recording, and at least its scenario
	stepsMax int64

	runs    int   // made so far
	steps   int64 // what they have cost
	crashes int   // those that have crashed or hung

	others     int    // those that have failed, but not under the property of the file
	firstOther string // the property of the first of them
}

// newSearch returns the search for f, given the outcome of its own run and the error of [replay.File.Replay].
func (s *Session) newSearch(f *replay.File, own *Replayed, diverged error) *search {
	kept := own.File.Draws
	if f.Seeded {
		// The file does not say what the seed drew at the time. Its scenario is the part most likely to be the same.
		start, _, _ := replay.Record(s, f.Seed, sim.Config{Spec: f.Spec, StepsMax: 1}) // The Spec has just run.
		kept = start.Draws[:choice.ScenarioDraws(start.Draws)]
	} else if d, ok := errors.AsType[*choice.Divergence](diverged); ok {
		kept = kept[:max(choice.ScenarioDraws(kept), min(d.Made, len(kept)))]
	}

	steps := f.Step
	if !f.Fails() {
		steps = own.Result.Steps
	}
	return &search{session: s, file: f, kept: kept, stepsMax: min(2*steps+furtherStepsMore, furtherStepsMax)}
}

// run makes further runs until one fails the file or the budget is spent. It returns nil in the second case.
func (x *search) run() *Replayed {
	for x.hasBudget() {
		x.runs++
		seed, c := x.latest()
		res, _ := x.session.Run(seed, c) // There is no error, because the Spec has run before.

		steps := x.session.runner.StartSteps() + res.Steps
		if c.Repeat {
			steps *= repetitionsCost
		}
		x.steps += steps

		switch {
		case !res.Fails(), res.Verdict == sim.Unknown: // The second is a run that has reached stepsMax.
		case res.Property == x.file.Property, !x.file.Fails(), Untestable(&res) != nil:
			return x.failure(res)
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

// hasBudget reports whether there is to be another run.
func (x *search) hasBudget() bool {
	if x.crashes == crashesMax { // Each can take seconds.
		return false
	}
	steps := ShrinkSteps / furtherShare
	if x.runs < furtherRunsSlow { // The share of a driver alone would pay for about five.
		return x.steps < int64(steps)
	}
	return x.runs < furtherRunsMax && x.steps < x.session.budget(steps)
}

// latest returns what defines further run number x.runs.
func (x *search) latest() (seed uint64, c sim.Config) {
	c = sim.Config{Spec: x.file.Spec, StepsMax: x.stepsMax, FailFast: true, NewClients: true}
	c.Repeat = property.NeedsRepeat(x.file.Property)

	// Many draws have the same label, so a run can follow its recording for a while after the client has begun to do
	// something else, and the bug may be out of reach by then. So the runs take turns in keeping all of the draws, some
	// of them, and only the scenario.
	n, scenarioLen := len(x.kept), choice.ScenarioDraws(x.kept)
	switch turn := x.runs % 3; {
	case turn == 0 && x.file.Seeded: // Even the scenario may be another one than at the time, so draw it anew too.
		return x.file.Seed + uint64(x.runs), c
	case turn == 0:
		n = scenarioLen
	case turn == 2:
		n = scenarioLen + int(choice.Mix(uint64(x.runs))%uint64(n-scenarioLen+1))
	}

	var branch choice.Branch
	branch.Reset(x.kept[:n], uint64(x.runs))
	c.Source = &branch
	return x.file.Seed, c
}

// failure returns the outcome of a file whose latest further run has failed with res.
func (x *search) failure(res sim.Result) *Replayed {
	r := &Replayed{State: StillFails, Result: res}
	r.Why = fmt.Sprintf("its own run passes, but further run %d does not", x.runs)
	if res.Property != x.file.Property {
		r.State = FailsDifferently
	}

	seed, c := x.latest()
	r.File, _, _ = replay.Record(x.session, seed, c)
	return r
}

// note says what a search without a failure has tried.
func (x *search) note() string {
	switch {
	case x.others > 0:
		return fmt.Sprintf("none of %d further runs violates %s, but %d failed in another way, the first under %s",
			x.runs, x.file.Property, x.others, x.firstOther)
	case !x.file.Fails():
		return fmt.Sprintf("the run leaves its recording, and none of %d further runs fails", x.runs)
	}
	return fmt.Sprintf("none of %d further runs fails", x.runs)
}

// ConfigOf returns the Config with which the seed of r shows the same failure again, and ends there.
func ConfigOf(r *sim.Result) sim.Config {
	return sim.Config{Spec: r.Spec, FailFast: true, Repeat: property.NeedsRepeat(r.Property)}
}
