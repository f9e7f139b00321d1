package worker

import (
	"fmt"

	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
)

// A Simulation asks for one run, and says what to collect from it.
type Simulation struct {
	// File supplies the run's Spec, and its draws or its seed. Its verdict says where to expect a failure.
	File *replay.File
	// Branch, if not 0, is the seed of the draws that follow File's.
	Branch uint64
	// Config supplies the other settings, without a source or callbacks. A run that is recorded or has a timeline
	// ends at its first failure in any case.
	Config sim.Config

	Draws    Keep // when to return the draws of the run
	Timeline bool
	Figures  bool // add [timeline.Figures] to the timeline
	History  bool

	// Print, if not nil, receives each line that a worker process prints, even if it then crashes. An unterminated line
	// arrives at the next step. Under a debugger (see [Debugged]), such a run stays in this process instead.
	Print func(trace.LogLine)
	// PrintsInTimeline puts those lines among the timeline's events instead, unless a repetition prints them.
	PrintsInTimeline bool
	// Event, if not nil, receives every event, in order with the calls to Print.
	Event func(*trace.Event)
}

// Keep says when an [Outcome]'s file holds the run's draws. Otherwise it holds only the seed.
type Keep int

// The values of Simulation.Draws.
const (
	Never Keep = iota
	IfItFails
	Always
)

// An Outcome holds what a [Simulation] asked for.
type Outcome struct {
	replay.Recording
	IsTooLong bool // the run made too many draws to record, so File holds only its seed
	Header    trace.Header
	Timeline  *timeline.Timeline
	History   *model.History

	// Unexplained describes a panic that kept the timeline from being built. It is usually empty.
	Unexplained string
}

// Simulate runs s. It returns an error only if s is invalid or reaches a limit of the host. Panics, crashes and
// untestable clients are reported as failing results.
func (r *Runner) Simulate(s Simulation) (_ Outcome, err error) {
	file := *s.File
	if file.Spec, err = r.Spec(file.Spec); err != nil {
		return Outcome{}, err
	}
	s.File, s.Config.Spec = &file, file.Spec
	s.Config.Repeat = s.Config.Repeat || property.NeedsRepeat(file.Property)
	if r.process != nil && (s.Print == nil || !Debugged()) {
		return r.simulateInWorker(s)
	}
	return s.newCollector().run(here{r})
}

// here is a [replay.Runner] that simulates in this process.
type here struct{ *Runner }

// Run implements [replay.Runner].
func (h here) Run(seed uint64, c sim.Config) (sim.Result, error) { return h.runHere(seed, c) }

// A collector turns a run's header and events into what its Simulation asks for. It usually runs next to the client,
// so that only its results cross to the parent.
type collector struct {
	*Simulation
	config   sim.Config // its callbacks feed the collector
	header   trace.Header
	recorder *timeline.Recorder // nil if no timeline is wanted, or after a panic
	panicked string             // see Outcome.Unexplained
}

func (s *Simulation) newCollector() *collector {
	c := &collector{Simulation: s, config: s.Config}
	c.config.Event = s.Event
	if s.Branch == 0 { // Fuzzing runs a thousand short branches, and sending their headers would slow it down.
		c.config.Start = func(h *trace.Header) { c.header = *h }
	}
	if s.Timeline {
		c.recorder = timeline.NewRecorder(s.File)
		c.config = c.recorder.Config(c.config)
		record := c.config.Event
		c.config.Event = func(e *trace.Event) {
			if c.recorder != nil {
				c.survive(func() { record(e) })
			}
		}
	}
	return c
}

// run runs the simulation on r.
func (c *collector) run(r replay.Runner) (out Outcome, err error) {
	switch f := c.File; {
	case c.Branch != 0:
		var branch choice.Branch
		branch.Reset(f.Draws, c.Branch)
		c.config.Source = &branch
		out.File, out.Result, err = replay.Record(r, f.Seed, c.config)
	case !f.Seeded:
		out.Recording, err = f.Replay(r, c.config)
	case c.Draws != Never:
		out.File, out.Result, err = replay.Record(r, f.Seed, c.config)
	default:
		out.Result, err = r.Run(f.Seed, c.config)
	}
	if err == nil {
		c.finish(&out)
	}
	return out, err
}

// survive calls f, and gives up the timeline if f panics. A bug in a report must not hide the verdict.
func (c *collector) survive(f func()) {
	defer func() {
		if v := recover(); v != nil {
			c.recorder, c.panicked = nil, fmt.Sprint(v, " ", stack.Lines(stack.OfPanic())[0])
		}
	}()
	f()
}

// print handles a line that the run has printed.
func (c *collector) print(line trace.LogLine) {
	// The timeline covers only the first run. A lower step number means that a repetition has started.
	if c.PrintsInTimeline && c.recorder != nil && line.Step >= c.recorder.Step() {
		c.recorder.Log(line)
	} else {
		c.Print(line)
	}
}

// finish completes out, whose Recording is set.
func (c *collector) finish(out *Outcome) {
	if c.Draws == Never || c.Draws == IfItFails && !out.Result.Fails() {
		out.File = replay.OfSeed(&out.Result)
	} else {
		out.IsTooLong = out.File.Seeded
	}
	out.File.ShrunkFrom, out.Result.ShrunkFrom = c.File.ShrunkFrom, c.File.ShrunkFrom
	out.Header = c.header
	if c.recorder != nil {
		c.survive(func() {
			out.Timeline = c.recorder.Timeline(&out.Result)
			if c.Figures {
				out.Timeline.Figures = c.recorder.Figures(&out.Result)
			}
			if c.History {
				out.History = c.recorder.History()
			}
		})
	}
	out.Unexplained = c.panicked
}
