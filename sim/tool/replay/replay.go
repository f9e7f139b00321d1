// Package replay records simulations as text files and replays them.
//
// A seed is valid for one version of the code. A replay file stores the named draws of a run instead, so it survives
// most changes to the simulator and can hold a shrunk run, which no seed produces. It consists of a comment, a header
// and the draws in the format of [choice.AppendText]:
//
//	# Two grants arrive in one read. The request for the first was canceled.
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
// The header lines correspond to the fields of [File]; only scenario and verdict are required. The verdict line has
// the form "verdict VERDICT [ID]". A run that is too long to record has the line "seeded" and no draws.
// The run of a guest has a line with the fields of each [Preemption], such as
//
//	preemption 3 sync sync.__Mutex_.Lock in main.abort 1 2
package replay

import (
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/property"
)

// A File is a recorded run with its expected result.
type File struct {
	Comment  string   // free text, without the leading "# " of each line
	sim.Spec          // what ran; the scenario is never the mix
	Seed     uint64   // where the run came from; a replay uses it only if Seeded is set
	Build    sim.Hash // identifies the recording simulator and client, or 0 if unknown

	Verdict  sim.Verdict
	Property string // ID of the violated property; empty if the run passed
	Symptom  string // see [sim.Result]; if empty, any symptom matches
	Step     int64  // step at which the failure was detected; 0 if the run passed

	Draws []choice.Draw
	// Preemptions say where in its code the draws preempt a guest. A replay does not need them. They serve to find a
	// race again after an edit has moved the points that the draws count; see [File.Locate].
	Preemptions []Preemption

	// Seeded says that the run is named by its seed instead of by draws, and so is valid for one version of the code.
	Seeded bool
}

// A Preemption is a place in the code of a guest at which a run has preempted it.
type Preemption = cluster.Preemption

// ID returns the [sim.Result.ID] of the recorded failure, or "" if the run passed.
func (f *File) ID() string { return trace.JoinID(f.Property, f.Symptom) }

// A Runner runs simulations. [sim.Runner] and sweep.Session implement it.
type Runner interface {
	// Run executes one simulation; see [sim.Run].
	Run(seed uint64, c sim.Config) (sim.Result, error)
}

// Record runs a simulation on r and records its draws, which come from c.Source or, if that is nil, from seed. The
// run has new clients, and ends at its first failure. If it makes more than [choice.MaxDraws] draws, the file is
// Seeded. Record fails only if r does. The caller sets Comment and Build.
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
	c.NewClients = true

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

// OfSeed returns the Seeded file of a run whose draws came from its seed.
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

// Replay runs f on r and returns a new recording of that run. The file's Spec and draws override c. The caller
// chooses an r for the file's client.
//
// The error is a [*choice.Divergence] if the simulation makes a draw that f does not have, and another error if it
// leaves draws unused. In both cases recorded and res describe a similar run (see [choice.Replay]), which can show
// that a failure persists but not that it is fixed. If r itself fails, recorded is nil.
func (f *File) Replay(r Runner, c sim.Config) (recorded *File, res sim.Result, err error) {
	c.Spec = f.Spec
	c.FailFast = true
	c.NewClients = true
	c.Repeat = c.Repeat || property.NeedsRepeat(f.Property)

	var src choice.Replay
	src.Reset(f.Draws)
	if f.Seeded {
		res, err = r.Run(f.Seed, c)
		recorded = OfSeed(&res)
	} else {
		c.Source = &src
		recorded, res, err = Record(r, f.Seed, c)
	}
	if err != nil {
		return nil, res, err
	}
	recorded.Comment = f.Comment
	recorded.Build = f.Build

	if d := src.Divergence(); d != nil {
		err = d
	} else if n := src.Left(); n > 0 {
		err = fmt.Errorf("the run ends with %d of %d draws left", n, len(f.Draws))
	}
	return recorded, res, err
}

// Locate sets the Preemptions of f, for which it runs f on r if that has any. r must be the build that has recorded f.
func (f *File) Locate(r Runner) {
	f.Preemptions = nil
	if cluster.Distances(f.Draws) == 0 {
		return
	}
	var src choice.Replay
	src.Reset(f.Draws)
	locator := &cluster.Locator{Recorder: choice.Recorder{Source: &src}}
	if _, err := r.Run(f.Seed, sim.Config{Spec: f.Spec, Source: locator, FailFast: true}); err == nil {
		f.Preemptions = locator.Found
	}
}

// Fails reports whether the recorded run was a failure; see [sim.Result.Fails].
func (f *File) Fails() bool {
	recorded := sim.Result{Spec: f.Spec, Verdict: f.Verdict, Property: f.Property}
	return recorded.Fails()
}

// LostDraws returns the names of the scenario draws that are not 0 in f, and that again, a new recording of f, lacks.
// The simulator has renamed or dropped them, which may have switched off the very fault that f is about.
func (f *File) LostDraws(again *File) (names []string) {
	drawn := again.Draws[:choice.ScenarioDraws(again.Draws)]
	for _, d := range f.Draws[:choice.ScenarioDraws(f.Draws)] {
		if d.Value != 0 && !slices.ContainsFunc(drawn, func(e choice.Draw) bool { return e.Name == d.Name }) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Expects reports whether res has the recorded verdict, property and symptom.
func (f *File) Expects(res sim.Result) bool {
	return res.Verdict == f.Verdict && res.Property == f.Property && (f.Symptom == "" || res.Symptom == f.Symptom)
}
