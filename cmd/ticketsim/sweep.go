package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

type sweepCmd struct {
	Seeds *sweep.Range   `placeholder:"A..B" help:"Run seeds A to B-1 (default 0..10000; random with --for)."`
	For   *time.Duration `placeholder:"DURATION" help:"Stop starting new seeds after this long, for example 10m."`
	Out   string         `placeholder:"DIR" help:"Save results and findings in DIR; continue an unfinished sweep."`
	summaryFlags
	specFlags

	Jobs        jobsFlag     `group:"output" placeholder:"N" help:"Run N parallel simulations (default: one per CPU)."`
	MaxFindings int          `group:"output" placeholder:"N" default:"10" help:"Stop after N findings (default 10)."`
	Shard       *sweep.Shard `group:"output" placeholder:"I/N" help:"${shard}"`
	Night       nightFlag    `group:"output" placeholder:"ID" help:"ID of the nightly run that this sweep belongs to."`
	JSON        bool         `group:"output" name:"json" help:"Print the result as one JSON object."`
}

const shardFlagHelp = "Run the Ith of N equal parts of the seeds, counting from 0 " +
	"(default: from JOB_COMPLETION_INDEX and JOB_COMPLETIONS)."

// A nightFlag is the value of --night: a nightly run ID.
type nightFlag string

// nightlyID matches valid nightly run IDs, which are safe to print without quoting.
var nightlyID = regexp.MustCompile(`^[[:graph:]]{1,128}$`)

// UnmarshalText validates a nightly run ID. It rejects the empty string, which usually comes from an unset shell
// variable.
func (n *nightFlag) UnmarshalText(text []byte) error {
	if !nightlyID.Match(text) {
		return fmt.Errorf("%.60q is not a valid ID: use 1 to 128 printable ASCII characters, with no spaces", text)
	}
	*n = nightFlag(text)
	return nil
}

// Run implements "ticketsim sweep".
func (c *sweepCmd) Run(t *tool) error {
	if c.Night != "" && c.Out == "" {
		return errors.New("--night needs --out")
	}
	spec, specErr := c.spec()
	flags, flagsErr := c.flags()
	var loadErr error
	watcher := &sweepWatcher{tool: t, announcer: t.announcer()}
	plan := sweep.Plan{
		Spec: spec, Flags: flags, Night: string(c.Night), Dir: c.Out, Workers: c.Jobs.workers(),
		Named: c.namedChecks(), Watcher: watcher,
		Load: func() (in sweep.Inputs, _ error) {
			in, loadErr = c.load(t, spec, cmp.Or(specErr, flagsErr))
			return in, loadErr
		},
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // the live heap is small, so the default collects too often
	}

	r, err := plan.Run(t.ctx)
	watcher.end()
	if watcher.phase == sweep.Standing {
		verdict := report.WithRepeatHint(r.CheckSaved(), r)
		return errors.Join(verdict, err, c.print(t, r, verdict, false))
	}
	if loadErr != nil {
		return loadErr
	}
	watcher.announcer.Findings(r.Unconfirmed) // Until now, they could still turn out to be another failure.

	if watcher.phase < sweep.Seeding && r.CheckFailures() == nil { // There is nothing to report.
		return withLimitCommand(outError(err), r)
	}
	return c.conclude(t, r, outError(err))
}

// withLimitCommand returns err. If a limit interrupted some of r's runs, the result ends with a command for them.
func withLimitCommand(err error, r *sweep.Result) error {
	limit, ok := errors.AsType[*sweep.LimitError](err)
	if !ok {
		return err
	}
	return errors.Join(err, limitHint(report.LimitCommand(limit, &r.Total)))
}

// outError attributes a non-nil error to --out, unless it is a limit that a run reached.
func outError(err error) error {
	if err == nil || host.Reached(err) {
		return err
	}
	return fmt.Errorf("--out: %w", err)
}

// flags selects the seeds and limits, according to the command line and the environment.
func (c *sweepCmd) flags() (sweep.Flags, error) {
	f := sweep.Flags{FindingsMax: c.MaxFindings}
	if c.For != nil {
		f.For = *c.For
	}
	switch {
	case c.Seeds != nil:
		f.Seeds = *c.Seeds
	case c.For != nil:
		f.Random = true
	default:
		f.Seeds = sweep.Range{To: 10_000}
	}

	switch {
	case c.For != nil && f.For <= 0:
		return f, fmt.Errorf("--for: %v is not positive", f.For)
	case f.FindingsMax < 1:
		return f, fmt.Errorf("--max-findings: %d is not positive", f.FindingsMax)
	case c.Shard != nil:
		f.Shard = *c.Shard
		return f, nil
	}
	index := os.Getenv("JOB_COMPLETION_INDEX") // Kubernetes sets it in the pods of an Indexed Job
	if index == "" {
		return f, nil
	}
	err := f.Shard.UnmarshalText([]byte(index + "/" + os.Getenv("JOB_COMPLETIONS")))
	if err != nil {
		err = fmt.Errorf("JOB_COMPLETION_INDEX is set: set JOB_COMPLETIONS as well, or --shard: %w", err)
	}
	return f, err
}

// load reads the known violations and opens the client, unless flagsErr is set.
func (c *sweepCmd) load(t *tool, s sim.Spec, flagsErr error) (in sweep.Inputs, err error) {
	if c.Out != "" {
		err = outError(report.Remove(c.Out)) // It no longer describes the directory's latest sweep.
	}
	if err = cmp.Or(err, flagsErr); err != nil {
		return in, err
	}
	if in.Known, err = c.loadKnown(); err != nil {
		return in, err
	}
	// The build is unknown until the client is compiled, but must be the first line of a log.
	client, err := t.adapter(s, work{terminalOnly: true})
	if err != nil {
		return in, err
	}
	in.Client, in.Commit = session.Debuggable(client), report.Commit(s)
	return in, c.checkApplicable(t, s)
}

// A sweepWatcher prints a sweep's progress and announces its findings.
type sweepWatcher struct {
	*tool
	announcer    *report.Announcer
	phase        sweep.Phase // 0 until the sweep has begun
	progress     *progress   // of the phase
	earlierSeeds uint64      // seeds that ran before this command
}

// Begin implements [sweep.Watcher].
func (w *sweepWatcher) Begin(phase sweep.Phase, r *sweep.Result) {
	w.end()
	w.phase = phase
	switch phase {
	case sweep.Replaying:
		line := fmt.Sprintf("starting seed %d, %s", r.First, r.Version())
		if w.earlierSeeds = r.Seeds; r.Seeds > 0 {
			line += fmt.Sprint("; continuing an unfinished sweep after ", formatSeeds(r.Seeds))
		}
		w.stderr.say(line)
		w.progress = w.begin(work{activity: "replaying the findings of earlier sweeps"})
	case sweep.Seeding:
		if w.ctx.Err() == nil { // Otherwise the sweep has not checked that each finding has its file.
			confirmed := *r
			confirmed.Unconfirmed = nil
			w.announcer.Findings(sweep.Findings(&confirmed))
		}
		w.progress = w.begin(work{unit: "seeds", limit: r.TimeLeft()})
	case sweep.Shrinking:
		w.progress = w.begin(work{activity: "shrinking the findings"})
	case sweep.Standing:
		outcome := "finished this sweep"
		if r.FailsNight() {
			outcome = "failed in " + r.Dir
		}
		w.stderr.say(fmt.Sprintf("night %s has already %s, on %s, so its verdict stands and nothing runs; "+
			"to sweep again, use another night ID", r.Night, outcome, r.Version()))
	}
}

// Update implements [sweep.Watcher].
func (w *sweepWatcher) Update(r *sweep.Result) {
	w.announcer.Update(&r.Total)
	w.progress.update(r.Seeds-w.earlierSeeds, r.Range().Len()-w.earlierSeeds, fmt.Sprint("findings: ", r.NumFindings()))
}

// Shrunk implements [sweep.Watcher].
func (w *sweepWatcher) Shrunk(done, total int) {
	w.progress.update(0, 0, fmt.Sprintf("%d of %d done", done, total))
}

// end stops reporting the progress of the current phase, if there is one.
func (w *sweepWatcher) end() {
	if w.progress != nil {
		w.progress.end()
	}
}

// conclude prints the results of a sweep that has begun, and returns every reason why it does not pass.
// Those include runErr, the error from [sweep.Plan.Run].
func (c *sweepCmd) conclude(t *tool, r *sweep.Result, runErr error) error {
	if names := r.NotInjected(); names != nil && r.Seeds > 0 {
		t.stderr.say("ticketsim: --faults: no seed injected " + strings.Join(names, ", "))
	}
	err := errors.Join(runErr, report.WithRepeatHint(r.Check(), r))
	if r.Verdict == nil {
		err = errors.Join(err, context.Cause(t.ctx))
	}
	if r.Verdict == nil && r.Dir != "" {
		note := "the sweep is unfinished; the same command continues it"
		if r.Night != "" { // A script may choose another night each time.
			note += fmt.Sprintf(", if its night is still %q", r.Night)
		}
		t.stderr.say(note)
	}
	err = withLimitCommand(err, r)
	if r.Seeds > 0 || !errors.Is(r.Stopped, session.ErrDriver) {
		err = errors.Join(err, c.print(t, r, err, r.Verdict != nil))
	}
	return err
}

// print writes the results of a sweep that ended with err. If mayRun is set, it runs the first finding again to show
// its events, and returns any error from that.
func (c *sweepCmd) print(t *tool, r *sweep.Result, err error, mayRun bool) (runErr error) {
	summary := sweepReport{
		Total: &r.Total, name: r.Name(), findings: report.Findings(r), took: r.Elapsed,
		listIDs: c.Known != nil, err: err,
	}
	if c.JSON {
		t.encode(summary.json())
		return nil
	}
	summary.print(t, c.summaryFlags)
	t.out.Flush() // Shrinking takes a while. tool.run reports write errors.

	var first *timeline.Timeline
	if mayRun {
		first, runErr = c.firstTimeline(t, r, summary.findings)
	}
	report.WriteFindings(t.out, summary.findings, first, t.headline)
	return runErr
}

// firstTimeline returns the timeline of the first of r's findings, or nil if there is none to show. Unless --out has
// already done so, it shrinks that finding and updates it.
func (c *sweepCmd) firstTimeline(t *tool, r *sweep.Result, findings []sweep.Finding) (*timeline.Timeline, error) {
	if len(findings) == 0 || findings[0].IsLimit() || !session.Reproducible(&findings[0].Example) {
		return nil, nil
	}
	s, err := t.session(r.Spec, c.clientFlags, "")
	if err != nil {
		return nil, err
	}
	defer s.Close()

	track, end := t.beginInvestigation("drawing the first finding")
	defer end()
	first, err := report.DrawFinding(t.ctx, s, &findings[0], track)
	return first, cmp.Or(t.unfinished(err, "the first finding is shown without its events"), context.Cause(t.ctx))
}

// limitHint returns a reason to append to a limit of the host. The command repeats the runs that the limit interrupted.
func limitHint(command string) error {
	return exit.With(exit.Unknown, "to see whether the client is the cause: %s", command)
}
