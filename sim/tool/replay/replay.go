// Package replay records simulations as text files and replays them.
//
// A seed reproduces a run on only one version of the code. A replay file instead stores the name and value of every
// random choice (draw) in the run. It therefore survives most simulator changes, and it can represent a shrunk run that
// no seed produces. A file consists of a comment, a header and the draws in [choice.AppendText] format:
//
//	# Two grants arrive in one read. The request for the first was cancelled.
//	# The second must still be reported.
//	scenario swarm
//	client full
//	seed 4711
//	build 0123456789abcdef
//	verdict violation match:outcome-reached.granted:reply-read
//	step 42
//	draws
//	scenario.nodes 2/5
//	...
//	zeros 17
//
// The header lines correspond to the fields of [File]; only scenario and verdict are required. The verdict line has the
// form "verdict VERDICT [ID]". If the shrinker moved the run to another scenario, "shrunk-from SCENARIO SEED" replaces
// the seed line. If a run is too long to record, its file has a "seeded" line, and ends with "draws". For
// WebAssembly guests, the header also includes one line per [Preemption]:
//
//	preemption 3 sync sync.__Mutex_.Lock in main.abort 1 2
//
// A file holds at most 2^20 draws and 64 MiB, and must end with a newline. Package [ticketing/model/textfile] describes
// the encodings.
package replay

import (
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/locate"
	"ticketing/sim/property"
)

// A File is a recorded run with its expected result.
type File struct {
	Comment  string   // free text, without the leading "# " of each line
	sim.Spec          // the run's settings; Scenario is always a specific scenario, never "mix"
	Seed     uint64   // the original seed; used for replay only if Seeded is set
	Build    sim.Hash // the simulator and client build that recorded the run, or 0 if unknown

	// ShrunkFrom is the scenario that Seed ran, if the shrinker has moved the run to another. Otherwise it is empty.
	ShrunkFrom string

	Verdict  sim.Verdict
	Property string // ID of the violated property; empty if the run passed
	Symptom  string // see [sim.Result] and [File.Expects]
	Step     int64  // step at which the failure was detected; 0 if the run passed

	Draws Draws
	// Preemptions lists the code locations at which the run preempted a WebAssembly guest; see [File.Locate]. The list
	// is optional, but helps reproduce a race after the guest's code changes. The draws alone record only how many
	// preemption points to skip, and in changed code the same count may lead to a different location.
	Preemptions []Preemption

	// Seeded indicates that the file stores only a seed and no draws, so it is valid for just one version of the code.
	Seeded bool
}

// A Preemption records where in its code a guest was preempted.
type Preemption = locate.Preemption

// ID returns the [sim.Result.ID] of the recorded failure, or "" if the run passed.
func (f *File) ID() string { return trace.JoinID(f.Property, f.Symptom) }

// A Runner runs simulations. [sim.Runner] and session.Session implement it.
type Runner interface {
	// Run executes one simulation; see [sim.Run].
	Run(seed uint64, c sim.Config) (sim.Result, error)
}

// Record runs a simulation on r and records its random draws. The draws come from c.Source, or are generated from the
// seed if c.Source is nil. In the latter case, a run that makes more than [choice.MaxDraws] draws is recorded as just
// its seed; see [File.Seeded]. A seed cannot reproduce draws from c.Source, so those are truncated at the limit.
//
// The run stops at the first failure. Record returns an error only if r.Run does. The caller should fill in the file's
// Comment and Build fields.
func Record(r Runner, seed uint64, c sim.Config) (*File, sim.Result, error) {
	fromSeed := c.Source == nil
	if fromSeed {
		var seeded choice.Seeded
		seeded.Reset(seed)
		c.Source = &seeded
	}
	recorder := choice.Recorder{Source: c.Source}
	c.Source = &recorder
	c.FailFast = true

	res, err := r.Run(seed, c)
	if err != nil {
		return nil, res, err
	}

	f := OfSeed(&res)
	if !recorder.Overflow || !fromSeed {
		f.Seeded = false
		f.Draws = recorder.Draws
	}
	return f, res, nil
}

// OfSeed returns a seed-only file for res, which must have been run from its seed rather than a custom source.
func OfSeed(res *sim.Result) *File {
	f := &File{
		Spec: res.Spec, Seed: res.Seed, Seeded: true,
		Verdict: res.Verdict, Property: res.Property, Symptom: res.Symptom,
	}
	if res.Verdict != sim.Pass {
		f.Step = res.Step
	}
	return f
}

// A Recording pairs a run's result with the replay file that reproduces it.
type Recording struct {
	Result sim.Result `json:"result"`
	File   *File      `json:"-"`

	// Diverged is set if the run was a replay that only approximates its original (see [choice.Replay]). If such a run
	// passes, the bug is not necessarily fixed. Diverged is a [*choice.Divergence].
	Diverged error `json:"-"`
}

// Replay runs f on r and returns a new recording of the run. The file's Spec and draws take precedence over the
// settings in c. The runner must use the client that the file was recorded with. Replay returns an error only if r.Run
// does.
func (f *File) Replay(r Runner, c sim.Config) (run Recording, err error) {
	c.Spec = f.Spec
	c.FailFast = true
	c.Repeat = c.Repeat || property.NeedsRepeat(f.Property)

	var src choice.Replay
	src.Reset(f.Draws)
	if f.Seeded {
		run.Result, err = r.Run(f.Seed, c)
		run.File = OfSeed(&run.Result)
	} else {
		c.Source = &src
		run.File, run.Result, err = Record(r, f.Seed, c)
	}
	if err != nil {
		return Recording{}, err
	}
	run.File.Comment = f.Comment
	run.File.Build = f.Build
	run.File.ShrunkFrom, run.Result.ShrunkFrom = f.ShrunkFrom, f.ShrunkFrom

	if d := src.Divergence(); d != nil {
		run.Diverged = d
	} else if n := src.Left(); n > 0 {
		run.Diverged = &choice.Divergence{Made: len(run.File.Draws), Left: n}
	}
	return run, nil
}

// Locate replays f to find the code locations of its preemptions, and stores them in f.Preemptions. It skips the replay
// if f contains no preemptions. The runner must use the same build that recorded f. Locate returns an error only if
// r.Run does.
func (f *File) Locate(r Runner) error {
	f.Preemptions = nil
	if locate.Distances(f.Draws) == 0 {
		return nil
	}
	var src choice.Replay
	src.Reset(f.Draws)
	locator := &locate.Locator{Source: &src}
	_, err := r.Run(f.Seed, sim.Config{Spec: f.Spec, Source: locator, FailFast: true})
	f.Preemptions = locator.Found
	return err
}

// Fails reports whether the recorded run was a failure; see [sim.Result.Fails].
func (f *File) Fails() bool {
	recorded := sim.Result{Spec: f.Spec, Verdict: f.Verdict, Property: f.Property}
	return recorded.Fails()
}

// LostDraws returns the names of scenario settings that f uses but the simulator has since renamed or removed. If there
// are any, f may no longer inject the faults it was meant to test.
//
// The caller must replay f and pass in the new recording. A setting is lost if its draw is nonzero in f and absent from
// the new recording.
func (f *File) LostDraws(again *File) (names []string) {
	drawn := again.Draws[:choice.ScenarioDraws(again.Draws)]
	for _, d := range f.Draws[:choice.ScenarioDraws(f.Draws)] {
		if d.Value != 0 && !slices.ContainsFunc(drawn, func(e choice.Draw) bool { return e.Name == d.Name }) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Expects reports whether res has the recorded verdict and ID. As in a list of known violations, only a rule's name
// works as a wildcard: a file that records "quiescence" does not expect "quiescence:busy-loop".
func (f *File) Expects(res sim.Result) bool {
	isWildcard := f.Symptom == "" && rule.SetOf(f.Property) != 0
	return res.Verdict == f.Verdict && res.Property == f.Property && (res.Symptom == f.Symptom || isWildcard)
}
