package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/spec"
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
func (c *runCmd) runOne(t *tool) (o outcome, err error) {
	if err := t.checkOutputs(append(strings.Fields(c.Driver), c.Target, string(c.Client)),
		outputFlag{flag: "--record", name: c.Record, isNew: true},
		outputFlag{flag: "--history", name: c.History},
		outputFlag{flag: "--html", name: c.HTML},
	); err != nil {
		return o, err
	}
	request := c.request(t)
	s, err := c.open(t, &request)
	if err != nil {
		return o, t.unfinished(err, "run "+c.Target+" did not finish")
	}
	defer s.Close()
	if c.Stacks && !s.Adapter().Guest {
		return o, errors.New("--stacks: goroutine stacks are available only for Go guests; " +
			"use --client full or --client ./PACKAGE")
	}

	o, err = c.investigate(t, s, request, c.Target)
	switch {
	case err != nil && !o.Fails(): // A signal or a limit does not undo a violation, but leaves no pass to report.
		return o, t.unfinished(err, "run "+c.Target+" did not finish")
	case o.NotShrunk != nil && o.Result.Verdict == sim.Pass:
		return o, fmt.Errorf("--shrink: %w", o.NotShrunk)
	case o.NotShrunk != nil:
		t.stderr.say("ticketsim: --shrink: " + o.NotShrunk.Error())
	case o.Original != nil:
		o.Command += c.shrinkFlag()
	}

	err = errors.Join(err, runFiles{record: c.Record, history: c.History, html: c.HTML}.write(t, &o), c.print(t, s, &o))
	return o, errors.Join(o.Err(), cmp.Or(t.unfinished(err, "the output is incomplete"), context.Cause(t.ctx)))
}

// request returns what the flags ask to find out about a run.
func (c *runCmd) request(t *tool) session.Request {
	r := session.Request{
		Repeat: c.Repeat, Confirm: true, Record: c.Record != "", Shrink: int(c.ShrinkEffort),
		Explain: true, Events: c.Trace || c.JSON, Page: c.HTML != "", History: c.History != "", Stacks: c.Stacks,
		Print: t.showPrint, PrintsInTimeline: c.Trace,
	}
	if c.Shrink {
		r.Shrink = max(1, r.Shrink)
	}
	return r
}

// open adds the target seed or replay file to r, and returns a session for its client. The caller must close it.
func (c *runCmd) open(t *tool, r *session.Request) (*session.Session, error) {
	known, err := c.loadKnown()
	if err != nil {
		return nil, err
	}
	if r.Seed, err = spec.ParseNumber(c.Target); err != nil {
		if !reflect.ValueOf(c.simulationFlags).IsZero() {
			return nil, errors.New("a replay file specifies its own scenario, checks, sizes, faults and options")
		}
		s, err := c.openFile(t, r, c.Target, known)
		if errors.Is(err, fs.ErrNotExist) && r.File == nil {
			err = fmt.Errorf("%s is neither a seed (a number below 2^64) nor a replay file: %w", c.Target, err)
		}
		return s, err
	}

	if c.Bisect {
		return nil, errors.New("--bisect: a seed is valid for one version of the code; use a replay file from --record")
	}
	if r.Spec, err = c.spec(); err != nil {
		return nil, err
	}
	if err := c.checkApplicable(t, r.Spec); err != nil {
		return nil, err
	}
	return t.session(r.Spec, c.clientFlags, known)
}

// openFile is like open for the named replay file.
func (c *runCmd) openFile(t *tool, r *session.Request, name string, known spec.Known) (_ *session.Session, err error) {
	if r.File, err = c.load(t, name); err != nil {
		return nil, err
	}
	_, known = known.Split([]string{r.File.ID()}) // A regression test must fail even if its failure is known.
	return t.session(r.File.Spec, c.clientFlags, known)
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

// investigate returns the outcome of a seed, or of the replay file at the given path.
func (c *runCmd) investigate(t *tool, s *session.Session, r session.Request, path string) (o outcome, err error) {
	if r.File == nil {
		if o, err = t.investigate(s, r, "running the simulation"); o.File != nil {
			o.Command = report.ResultCommand(cmp.Or(o.Original, &o.Result))
		}
		return o, err
	}

	var flags []string
	for _, arg := range c.Known {
		flags = append(flags, "--known", arg)
	}
	o, err = t.investigate(s, r, "running the replay file")
	o.Path, o.loaded, o.Command = path, r.File, report.ReplayCommand(path, r.File.Spec, flags...)
	if o.State == session.Unreadable {
		err = errors.New(o.Why)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return o, err
}

// shrinkFlag returns the flag to append to a command line to reproduce the same shrunk run.
func (c *runCmd) shrinkFlag() string {
	if c.ShrinkEffort > 0 {
		return fmt.Sprint(" --shrink-effort ", c.ShrinkEffort)
	}
	return " --shrink"
}

// print prints o in the format that the flags ask for.
func (c *runCmd) print(t *tool, s *session.Session, o *outcome) (err error) {
	r := runReport{outcome: o, traced: c.Trace, listsIDs: c.Trace || c.Known != nil}
	var repeated session.Account
	if run := &o.Timeline.Run; c.Trace && (run.Excerpt != nil || run.LogDropped > 0) {
		r.stream = func(show func(timeline.Event)) (err error) {
			again := session.Request{Seen: &o.Recording, Event: func(e *trace.Event) { show(timeline.Detail(e)) }}
			if !session.Debugged() { // Avoid hitting the same breakpoints and printing the same output twice.
				again.Print = func(line trace.LogLine) { again.Event(line.Event()) }
			}
			repeated, err = s.Investigate(t.ctx, again)
			return err
		}
	}
	if err = r.write(t, c.JSON); repeated.File == nil || !session.IsWorse(&repeated.Result, &o.Result) {
		return err
	}

	// The verdict was printed before the run that supplied the trace.
	o.Account = repeated
	o.State, o.Why = session.FailsDifferently, "when the run was repeated for its trace"
	return errors.Join(err, (&runReport{outcome: o}).write(t, c.JSON))
}
