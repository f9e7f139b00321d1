package sim

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/spec"
)

const (
	// variationSteps is the total step budget for repeating one variation. At least one repetition always runs.
	variationSteps = 100_000
	// comparedSteps limits how many steps are compared, because the first run's events are kept in memory.
	comparedSteps = 100_000
	// copiesPerRun is roughly how many times the cluster is copied in a run that uses [Result.CloneInterval].
	copiesPerRun = 8
)

// A variation is a way of repeating a run that should not affect its result.
type variation struct {
	runs    int    // number of repetitions; fewer for a slow client or a long run
	how     string // completes "the second run ..."
	suspect string // likely cause of a difference; completes "look for ..."
	kind    variationKind
}

// A variationKind is what a variation does differently from the first run.
type variationKind int

const (
	exact          variationKind = iota // nothing, so any difference means that the seed is not reproducible
	keepReads                           // see Config.keepReads
	followOtherRun                      // another seed runs first
	copyCluster                         // see Config.CloneEvery
)

// variations returns the ways in which a run is repeated to check that it is deterministic. The order matters for
// diagnosis: by the time one variation fails, the earlier ones have ruled out other causes.
func variations(s Spec) []variation {
	if s.Driver != "" { // A driver shares no memory with the simulator or with earlier runs.
		return []variation{{
			runs:    1,
			how:     "is an exact repetition, with new processes",
			suspect: "an input of the driver that is not simulated, such as a file",
		}}
	}
	return []variation{
		{
			runs:    64, // a two-entry map iterates in a different order only one time in eight
			how:     "is an exact repetition",
			suspect: "a dependence on map order, real time or a package variable",
		},
		{
			runs:    1,
			how:     "does not reuse the buffer of a read",
			suspect: "a client that keeps Input.Data after Step has returned, instead of a copy",
			kind:    keepReads,
		},
		{
			runs:    12,
			how:     "follows other simulations",
			suspect: "state that outlasts a simulation, such as a package variable",
			kind:    followOtherRun,
		},
		{
			runs:    3,
			how:     "continues on copies of the cluster",
			suspect: "state that the client's CopyFrom omits, or shares with the original",
			kind:    copyCluster,
		},
	}
}

// CloneInterval returns a value for [Config.CloneEvery] that copies the cluster a few times during r's run.
func (r *Result) CloneInterval() int64 { return r.Steps/copiesPerRun + 1 }

// A baseline is the recorded first run that repetitions are compared against.
type baseline struct {
	result Result
	config Config // without the callbacks that only the first run gets
	draws  []choice.Draw
	events []trace.Event

	firstDeadlines deadlines
}

// runRepeatedly implements [Config.Repeat].
func (r *Runner) runRepeatedly(seed uint64, c Config) (Result, error) {
	b, err := r.runBaseline(seed, c)
	if err != nil || b.result.Property == adapter.PropertyHang && b.result.Driver == "" {
		return b.result, err
	}

	other := NewRunner(r.adapter)
	other.Watch = r.Watch
	other.OnStep = r.OnStep
	defer other.Close()
	for _, v := range variations(b.result.Spec) {
		// Other simulations and copies cannot explain a failure in the first run.
		usesOtherRuns := v.kind == followOtherRun || v.kind == copyCluster
		if usesOtherRuns && b.result.Verdict == Violation {
			continue
		}
		runs := min(v.runs, int(variationSteps/(b.result.Steps+1))) / max(1, r.adapter.Cost)
		for i := range max(1, runs) {
			d, err := b.repeat(other, &v, i)
			if err != nil {
				return Result{}, err
			}
			if d != nil {
				return d.result(&v), nil
			}
		}
	}
	return b.result, nil
}

// runBaseline runs a simulation and records it.
func (r *Runner) runBaseline(seed uint64, c Config) (b baseline, err error) {
	c.Repeat = false
	c.FailFast = true
	stepsMax := min(comparedSteps, cmp.Or(c.StepsMax, comparedSteps))
	b.config = Config{Spec: c.Spec, Known: c.Known, FailFast: true, StepsMax: stepsMax, Failed: c.Failed}

	recorder := choice.Recorder{Source: c.Source}
	c.Source = &recorder
	observe, from := c.Event, c.EventsFrom
	c.EventsFrom = 0
	c.Event = func(e *trace.Event) {
		if isCompared(e) && e.Step <= comparedSteps {
			b.events = append(b.events, e.Clone())
		}
		if observe != nil && e.Step >= from {
			observe(e)
		}
	}
	b.result, err = r.Run(seed, c)
	b.draws = recorder.Draws
	b.firstDeadlines = r.firstDeadlines
	return b, err
}

// isCompared reports whether e is included when two runs of a seed are compared. Events that exist only for display in
// reports are skipped, because a copy of the cluster may not reproduce them exactly.
func isCompared(e *trace.Event) bool { return !e.Kind.ForReports() }

// A difference describes the first point at which two runs diverge.
type difference struct {
	results [2]Result
	events  [2]*trace.Event // each run's first differing event, or nil if the run had already ended
	atStart bool            // a client's initial deadline differed
}

// repeat makes the ith repetition of variation v on r, and returns the first difference, or nil if there is none.
func (b *baseline) repeat(r *Runner, v *variation, i int) (*difference, error) {
	c := b.config
	switch v.kind {
	case keepReads:
		c.keepReads = true
	case copyCluster:
		c.CloneEvery = max(1, min(b.result.CloneInterval(), comparedSteps/copiesPerRun)>>i)
	case followOtherRun:
		earlier := Config{Spec: c.Spec, Known: c.Known, StepsMax: comparedSteps, Failed: c.Failed}
		if i%2 == 0 { // Alternate between the default mix and the original's scenario.
			earlier.Scenario = spec.Mix
		}
		if _, err := r.Run(b.result.Seed-1-uint64(i/2), earlier); err != nil {
			return nil, err
		}
	}
	return b.compare(r, c)
}

// compare repeats the baseline run on r and returns the first difference, or nil if there is none.
func (b *baseline) compare(r *Runner, c Config) (*difference, error) {
	var (
		d      difference
		source choice.Replay
		rest   = b.events
	)
	source.Reset(b.draws)
	c.Source = &source
	c.Event = func(e *trace.Event) {
		switch {
		case d.events[1] != nil || !isCompared(e):
		case len(rest) > 0 && rest[0].Hash(0) == e.Hash(0):
			rest = rest[1:]
		default:
			d.events[1] = new(e.Clone())
		}
	}
	second, err := r.Run(b.result.Seed, c)
	sameStart := b.result.Steps >= comparedSteps && d.events[1] == nil && len(rest) == 0
	if err != nil || sameStart || b.result.SameRun(&second) {
		return nil, err
	}

	d.results = [2]Result{b.result, second}
	d.atStart = r.firstDeadlines != b.firstDeadlines
	if len(rest) > 0 {
		d.events[0] = &rest[0]
	}
	return &d, nil
}

// blamesClient reports whether the client diverged first, despite having received the same inputs in both runs.
func (d *difference) blamesClient() bool {
	for i, e := range d.events {
		if e == nil && d.results[i].clientAtFault() || e != nil && slices.Contains(clientOutputs, e.Kind) {
			return true
		}
	}
	return d.atStart
}

// clientOutputs lists the event kinds that are determined by a client's effects and deadline.
var clientOutputs = []trace.Kind{
	trace.DialStarted, trace.FrameWritten, trace.WriteStarted, trace.ConnClosed, trace.OutcomeReached, trace.StepEnded,
}

// result returns the Result for a seed whose two runs differed. Normally it reports the nondeterminism.
//
// If the first run also broke a rule, we prefer to report that violation, which is more informative. The difference is
// attached as evidence. However, if an exact repetition failed to reproduce the violation, we still report the
// nondeterminism.
func (d *difference) result(v *variation) Result {
	res, f := d.results[0], d.failure(v)
	byChance := v.kind == exact && d.results[1].ID() != res.ID()
	if res.Verdict == Violation && !byChance {
		if VerdictOf(f) == Violation {
			res.addViolation(f)
		}
		res.Evidence = append(res.Evidence,
			fmt.Sprintf("the run also differs from a second run, which %s; look for %s", v.how, v.suspect))
	} else {
		res.setFailure(f)
	}
	return res
}

// failure converts the difference into a Failure. It leaves Site empty because Site must be the same for every
// occurrence of a bug, whereas a nondeterministic client can diverge at a different point each time.
func (d *difference) failure(v *variation) *trace.Failure {
	f := &trace.Failure{Property: property.Nondeterminism}
	if d.blamesClient() {
		f.Property = adapter.PropertyDeterminism
	} else if second := d.results[1]; second.Property == property.Clone {
		return second.Failure
	}

	var lines []string
	for i, name := range []string{"first run:  ", "second run: "} {
		res := &d.results[i]
		step, at, text := res.Step, res.At, "ends with "+res.ID()
		details := res.Evidence
		if e := d.events[i]; e != nil {
			step, at, text, details = e.Step, e.At, e.String(), nil
			f.Differing = append(f.Differing, *e)
		}
		if i == 0 || step < f.Step {
			f.Step, f.At = step, at
		}
		lines = append(lines, name+text)
		for _, detail := range details {
			lines = append(lines, "    "+detail)
		}
	}
	f.Notes = append(f.Notes, fmt.Sprintf("two runs first differ in step %d; the second %s", f.Step, v.how))
	f.Notes = append(f.Notes, lines...)
	if first := &d.results[0]; first.Verdict != Pass && d.events[0] != nil {
		f.Notes = append(f.Notes, "the first run ends with "+first.ID())
	}
	if d.blamesClient() {
		f.Notes = append(f.Notes, "look for "+v.suspect)
	}
	return f
}
