package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"reflect"
	"strings"

	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

type runCmd struct {
	Target string `arg:"" name:"seed|file|dir" help:"A seed, a replay file, or a directory of replay files."`

	Shrink       bool       `help:"Shrink the failure and print the shortest counterexample found."`
	ShrinkEffort effortFlag `placeholder:"N" help:"Like --shrink, but search up to N times as long."`
	HTML         string     `name:"html" placeholder:"FILE" help:"Draw the run, after any shrinking, as an HTML page."`
	Record       string     `placeholder:"FILE" help:"Save the run, after any shrinking, as a new replay file."`
	Trace        bool       `help:"Print the parameters and every event."`
	specFlags

	Stacks  bool   `group:"output" help:"Print a Go guest's goroutine stacks at the failing step."`
	Repeat  bool   `group:"output" help:"Check that the run is deterministic by repeating it up to 80 times."`
	History string `group:"output" placeholder:"FILE" help:"Write the call history to FILE for 'ticketsim check'."`
	Bisect  bool   `group:"output" help:"Use exit statuses for 'git bisect run': 0 good, 1 bad, 125 skip."`
	JSON    bool   `group:"output" name:"json" help:"Print JSON lines; see go doc ./sim/tool/report/timeline."`
}

// An effortFlag is the value of --shrink-effort, or 0 if the flag is not set.
type effortFlag int

// effortMax caps --shrink-effort so that the step budget cannot overflow. It still allows months of shrinking.
const effortMax = 1_000_000

// Validate is the kong hook that checks the value.
func (n effortFlag) Validate() error {
	if n < 1 || n > effortMax {
		return fmt.Errorf("%d is not in 1..%d", n, effortMax)
	}
	return nil
}

// Run implements "ticketsim run".
func (c *runCmd) Run(t *tool) error {
	c.Shrink = c.Shrink || c.ShrinkEffort > 0
	if info, err := os.Stat(c.Target); err == nil && info.IsDir() {
		supported := specFlags{clientFlags: c.clientFlags, Known: c.Known}
		if !reflect.DeepEqual(*c, runCmd{Target: c.Target, JSON: c.JSON, specFlags: supported}) {
			return fmt.Errorf("%s is a directory: only --json, --known, --client and --driver are supported", c.Target)
		}
		return c.runDirectory(t)
	}

	o, err := c.runOne(t)
	if c.Bisect {
		return bisectError(&o, err)
	}
	return err
}

// runOne runs a single seed or replay file and prints it. It returns the outcome, as far as it is known.
func (c *runCmd) runOne(t *tool) (outcome, error) {
	if err := t.checkOutputs(append(strings.Fields(c.Driver), c.Target, string(c.Client)),
		outputFlag{flag: "--record", name: c.Record, isNew: true},
		outputFlag{flag: "--history", name: c.History},
		outputFlag{flag: "--html", name: c.HTML},
	); err != nil {
		return outcome{}, err
	}

	s, decided, err := c.decide(t)
	if err != nil { // A signal or a limit does not undo a violation that was observed.
		return decided, errors.Join(replayError(&decided.Replayed), t.unfinished(err, "run "+c.Target+" did not finish"))
	}
	defer s.Close()
	if c.Stacks && decided.Replayed.File.Client == "" {
		return decided, errNoStacks
	}

	r, err := c.examine(t, s, decided)
	if host.Reached(err) {
		err = errors.Join(replayError(&r.Replayed), t.unfinished(err, "the run was neither shown nor saved"))
	}
	if err != nil {
		return r.outcome, err
	}
	err = cmp.Or(t.unfinished(c.write(t, s, r), "the output is incomplete"), context.Cause(t.ctx))
	if !c.Bisect || r.State.Fails() { // When bisecting, ignore unrelated failures found by fuzzing.
		err = errors.Join(replayError(&r.Replayed), err)
	}
	return r.outcome, err
}

// write saves the files that the flags ask for, and prints r.
func (c *runCmd) write(t *tool, s *session.Session, r runReport) (err error) {
	if c.Record != "" {
		r.Command, err = r.record(s, c.Record, false)
		if r.Replayed.File.Seeded {
			t.stderr.say("ticketsim: --record: " + seedOnlyText(r.Replayed.File))
		}
	}
	err = errors.Join(err, c.writeHistory(r.history), c.writePage(s, &r.outcome))

	if c.JSON {
		return errors.Join(err, r.writeJSON(t.out))
	}
	return errors.Join(err, r.print(t))
}

// seedOnlyText explains why the replay file f stores only a seed instead of the run's random draws.
func seedOnlyText(f *replay.File) string {
	reason := "the run is too long to record"
	switch {
	case property.NeedsRepeat(f.Property):
		reason = "the run is not deterministic"
	case f.Property == property.AdapterError:
		reason = "an adapter error cut the run short"
	}
	return reason + ", so the file stores only its seed, which is valid only for this code"
}

// examine repeats o's run if it comes from a seed, applies --shrink, and collects the events to display. After an
// error, the report holds the latest outcome.
func (c *runCmd) examine(t *tool, s *session.Session, o outcome) (r runReport, err error) {
	r = runReport{outcome: o}
	if o.File == "" {
		if r, err = c.runAgain(t, s, o); err != nil {
			return r, err
		}
	}

	switch {
	case !c.Shrink:
	case r.Result.Crashed():
		t.stderr.say("ticketsim: --shrink: a run that crashes, hangs or exhausts memory is not shrunk")
	default:
		s.ShrinkEffort = int(c.ShrinkEffort)
		s.Linger() // After a signal, show the shortest run so far.
		shrunk, err := t.shrink(s, r.outcome)
		if err != nil {
			return r, fmt.Errorf("--shrink: %w", err)
		}
		shrunk.Command += c.shrinkFlag()
		r = runReport{outcome: shrunk}
	}

	if r.timeline == nil && c.mustShow(s, &r.outcome) {
		r, _, err = c.show(t, s, r.outcome)
	}
	return r, err
}

// runAgain simulates o's seed a second time, and compares the two runs. The first run told us how long the run is and
// where it fails, so the second can also record the draws or collect the events.
func (c *runCmd) runAgain(t *tool, s *session.Session, o outcome) (r runReport, err error) {
	first := o.Result
	isCutOff := first.Property == property.AdapterError // A recording would be incomplete.
	needsDraws := c.Record != "" || c.Shrink

	r = runReport{outcome: o}
	var second replay.Recording
	switch {
	case isCutOff, property.NeedsRepeat(first.Property):
		return r, nil
	case !needsDraws && c.mustShow(s, &o):
		r, second, err = c.show(t, s, o)
	case needsDraws || first.Steps <= timeline.StepsMax:
		p := t.begin(work{activity: "recording the simulation"})
		second.File, second.Result, err = replay.Record(s, first.Seed, sim.Config{Spec: first.Spec})
		p.end()
	default: // The run is long and passes, and a second one would only double the wait.
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if first.SameRun(&second.Result) {
		r.Recording = second
		return r, nil
	}

	// Neither result can be trusted on its own. Investigate in a new worker process, because the client may differ only
	// in a process's first run, as with a sync.Once.
	if err := s.Close(); err != nil {
		return r, err
	}
	res, err := s.Reconcile(first, second.Result)
	if res.ID() != second.Result.ID() {
		second = replay.Recording{Result: res, File: replay.OfSeed(&res)}
	}
	return runReport{outcome: seedOutcome(s, second, o.header)}, err
}

// shrinkFlag returns the flag to append to a command line to reproduce the same shrunk run.
func (c *runCmd) shrinkFlag() string {
	if c.ShrinkEffort > 0 {
		return fmt.Sprint(" --shrink-effort ", c.ShrinkEffort)
	}
	return " --shrink"
}

// writeHistory implements --history.
func (c *runCmd) writeHistory(h *model.History) error {
	if c.History == "" {
		return nil
	}
	if err := output.Write(c.History, func(w io.Writer) error { return history.WriteText(w, h) }); err != nil {
		return fmt.Errorf("--history: %w", err)
	}
	return nil
}

// shrinking describes the progress of the shrinker.
var shrinking = work{unit: "shrink steps", atMost: true}

// shrink returns o with a shorter run, and displays its progress. After an error, it returns o unchanged.
func (t *tool) shrink(s *session.Session, o outcome) (outcome, error) {
	p := t.begin(shrinking)
	defer p.end()
	s.Progress = p.track
	shrunk, end, err := s.Shrink(t.ctx, o.Recording)
	if err != nil {
		return o, err
	}
	shrunk.File.Comment = "" // The file's comment describes the original run.
	o.original, o.Recording, o.shrinkNote = new(o.Result), shrunk, end.Note(s.ShrinkEffort)
	return o, nil
}

// decide runs the target seed or replay file. It also returns the session it used, which the caller must close.
func (c *runCmd) decide(t *tool) (*session.Session, outcome, error) {
	known, err := loadKnown(c.Known)
	if err != nil {
		return nil, outcome{}, err
	}
	if seed, err := spec.ParseNumber(c.Target); err == nil {
		return c.decideSeed(t, seed, known)
	}
	if !reflect.ValueOf(c.simulationFlags).IsZero() {
		return nil, outcome{}, errors.New("a replay file specifies its own scenario, checks, sizes and faults")
	}
	file, err := c.load(t, c.Target)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s is neither a seed (a number below 2^64) nor a replay file: %w", c.Target, err)
	}
	if err != nil {
		return nil, outcome{}, err
	}
	s, err := t.session(file.Spec, c.clientFlags)
	if err != nil {
		return nil, outcome{}, err
	}

	p := t.begin(work{activity: "running the replay file"})
	defer p.end()
	o, err := c.replay(s, c.Target, file, known)
	if err != nil {
		s.Close()
		return nil, o, fmt.Errorf("%s: %w", c.Target, err)
	}
	return s, o, nil
}

// replay runs a file that was loaded from the given path. After an error, the outcome is [session.Unreadable],
// unless a run had already failed.
func (c *runCmd) replay(s *session.Session, path string, file *replay.File, known spec.Known) (outcome, error) {
	var flags []string
	for _, arg := range c.Known {
		flags = append(flags, "--known", arg)
	}
	o := unreadable(path)
	o.loaded, o.Command = file, report.ReplayCommand(path, file.Spec, flags...)

	_, s.Known = known.Split([]string{file.ID()}) // A regression test must fail even if its failure is known.
	replayed, err := s.Replay(file, c.Repeat)
	if err != nil && !replayed.Fails() {
		return o, err
	}
	if o.Replayed = replayed; o.State == session.Unreadable {
		return o, errors.New(o.Why)
	}
	o.Build = s.Build()
	return o, err
}

// load reads a replay file. If the file was recorded with a driver, --driver replaces that driver's command, for
// example to try out a fix or a new interpreter.
func (c *runCmd) load(t *tool, name string) (*replay.File, error) {
	file, err := replay.Load(name)
	if err != nil || c.Driver == "" || file.Driver == "" || c.Driver == file.Driver {
		return file, err
	}
	fmt.Fprintf(t.stderr, "ticketsim: %s: recorded with the driver %.200q; running %q\n", name, file.Driver, c.Driver)
	if err := file.Set("driver", c.Driver); err != nil {
		return nil, fmt.Errorf("--driver: %w", err)
	}
	return file, nil
}

func (c *runCmd) decideSeed(t *tool, seed uint64, known spec.Known) (*session.Session, outcome, error) {
	if c.Bisect {
		return nil, outcome{}, errors.New(
			"--bisect: a seed is valid for one version of the code; use a replay file from --record")
	}
	spec, err := c.spec()
	if err != nil {
		return nil, outcome{}, err
	}
	if err := c.checkApplicable(t, spec); err != nil {
		return nil, outcome{}, err
	}
	s, err := t.session(spec, c.clientFlags)
	if err != nil {
		return nil, outcome{}, err
	}
	s.Known = known

	p := t.begin(work{activity: "running the simulation"})
	defer p.end()
	var header trace.Header
	config := sim.Config{Spec: spec, FailFast: true, Repeat: c.Repeat, Start: func(h *trace.Header) { header = *h }}
	explainer := report.NewExplainer(&replay.File{Verdict: sim.Pass})
	if c.HTML != "" { // If the seed passes, its page needs no run of its own.
		config = explainer.Config(config)
	}
	res, err := s.Run(seed, config)
	if err = cmp.Or(err, session.Untestable(&res)); err != nil {
		s.Close()
		return nil, outcome{}, err
	}
	o := seedOutcome(s, replay.Recording{Result: res, File: replay.OfSeed(&res)}, header)
	if c.HTML != "" && res.Verdict == sim.Pass {
		o.page = explainer.Run(&res)
	}
	return s, o, nil
}
