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

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/report"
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
	r := sweep.NewResult(spec, flags, string(c.Night))
	r.Dir = c.Out

	// Open the directory before rejecting any input, so that an earlier pass does not remain its latest result.
	var store *sweep.Store
	var err error
	if c.Out != "" {
		if store, err = sweep.OpenStore(r); err != nil {
			return outError(err)
		}
		defer store.Close()
		if err := report.Remove(c.Out); err != nil { // It no longer describes the directory's latest sweep.
			return outError(err)
		}
	}
	if err := cmp.Or(specErr, flagsErr); err != nil {
		return err
	}
	if r.Known, err = loadKnown(c.Known); err != nil {
		return err
	}

	client, err := c.start(t, r, store)
	if err != nil {
		return withLimitCommand(err, r)
	}
	err = c.runSeeds(t, r, store, client)
	if names := r.NotInjected(); names != nil && r.Seeds > 0 {
		fmt.Fprintln(t.stderr, "ticketsim: --faults: no seed injected", strings.Join(names, ", "))
	}
	err = withLimitCommand(c.conclude(t, r, store, err), r)
	if r.Seeds > 0 || !errors.Is(err, sweep.ErrDriver) {
		c.print(t, r, err)
	}
	return err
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

// start opens the client, prints the starting seed with its code, and runs the directory's replay files. The store is
// nil without --out.
func (c *sweepCmd) start(t *tool, r *sweep.Result, store *sweep.Store) (*adapter.Adapter, error) {
	if err := reserveThreads(c.Jobs.workers()); err != nil {
		return nil, err
	}
	// The build is unknown until the client is compiled, but must be the first line of a log. A terminal can still show
	// progress, because it erases that line again.
	opener := *t
	opener.quiet = t.quiet || t.stderr.width == nil
	client, err := opener.client(r.Spec, c.clientFlags)
	if err != nil {
		return nil, err
	}
	if err := c.checkApplicable(t, r.Spec); err != nil {
		return nil, err
	}
	client = sweep.Debuggable(client)

	r.Code = sweep.Code{
		Build: sweep.NewSession(client).Build(), Commit: report.Commit(r.Spec), GoVersion: client.GoVersion,
	}
	if store != nil {
		if err := store.Begin(client, report.Comment); err != nil {
			return nil, outError(err)
		}
	}
	line := fmt.Sprintf("starting seed %d, %s", r.First, r.Version())
	if r.Seeds > 0 {
		line += fmt.Sprint("; continuing an unfinished sweep after ", formatSeeds(r.Seeds))
	}
	fmt.Fprintln(t.stderr, line)

	if store == nil {
		return client, nil
	}
	p := t.begin(work{activity: "replaying the findings of earlier sweeps"})
	defer p.end()
	return client, outError(store.Replay(t.ctx))
}

// runSeeds runs the seeds that r still lacks, for the time that remains, and keeps r current. It returns an error if
// the sweep stopped early.
func (c *sweepCmd) runSeeds(t *tool, r *sweep.Result, store *sweep.Store, a *adapter.Adapter) error {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // the live heap is small, so the default collects too often
	}
	ctx := t.ctx
	earlierSeeds, earlierTime := r.Seeds, r.Elapsed
	var limit time.Duration
	if r.Flags.For > 0 {
		var cancel func()
		// Even if the time is up, retry the next batch: an error in it may be why the sweep is unfinished.
		limit = max(r.Flags.For-earlierTime, min(r.Flags.For, time.Second))
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}

	announcer := t.announcer()
	if t.ctx.Err() == nil { // Otherwise the store has not checked that each finding has its file.
		announcer.Findings(sweep.Findings(r))
	}
	p := t.begin(work{unit: "seeds", limit: limit})
	defer p.end()
	onProgress := func(total *sweep.Total) error {
		r.Sum, r.Elapsed = total.Sum, earlierTime+time.Since(p.began)
		if store != nil {
			if err := store.Checkpoint(); err != nil {
				return outError(err)
			}
		}
		announcer.Update(&r.Total)
		p.update(r.Seeds-earlierSeeds, r.Range().Len()-earlierSeeds, fmt.Sprint("findings: ", r.NumFindings()))
		return nil
	}
	_, err := sweep.Run(ctx, sweep.Options{
		Spec: r.Spec, Known: r.Known, Seeds: r.Range(), Done: r.Sum, FindingsMax: r.Flags.FindingsMax,
		Workers: c.Jobs.workers(), Adapter: a, Progress: onProgress,
	})
	r.Elapsed = earlierTime + time.Since(p.began)

	switch {
	case errors.Is(err, sweep.ErrFindingsMax):
		return exitWith(statusUnknown, "--max-findings %d ended the sweep early", c.MaxFindings)
	case errors.Is(err, sweep.ErrCrashesMax):
		return exitWith(statusUnknown, "%v", err)
	case errors.Is(err, sweep.ErrWorker):
		return exitWith(statusInternal, "%v", err)
	}
	return err
}

// conclude shrinks the findings and returns every reason why the sweep does not pass, including stopErr, the error from
// runSeeds. It saves that verdict, unless a signal or a limit of the host has left the sweep unfinished.
func (c *sweepCmd) conclude(t *tool, r *sweep.Result, store *sweep.Store, stopErr error) error {
	if store != nil && !isHostLimit(stopErr) {
		p := t.begin(work{activity: "shrinking the findings"})
		stopErr = errors.Join(stopErr, outError(store.Shrink(t.ctx, c.Jobs.workers())))
		p.end()
	}

	interrupted := context.Cause(t.ctx)
	err := errors.Join(stopErr, checkSweep(r, c.namedChecks()...), interrupted)
	if store == nil {
		return err
	}
	if interrupted != nil || isHostLimit(stopErr) {
		fmt.Fprintln(t.stderr, "the sweep is unfinished; the same command continues it")
	} else {
		s, reason := statusOf(err)
		r.Verdict = &sweep.Verdict{Status: int(s), Reason: reason}
	}
	return errors.Join(err, outError(store.Save()))
}

// print writes the results of a sweep that ended with err.
func (c *sweepCmd) print(t *tool, r *sweep.Result, err error) {
	summary := sweepReport{
		Total: &r.Total, name: r.Name(), findings: report.Findings(r), took: r.Elapsed,
		listIDs: c.Known != nil, err: err,
	}
	if c.JSON {
		t.encode(summary.json())
		return
	}
	summary.print(t, c.summaryFlags)
	report.WriteFindings(t.out, summary.findings, t.headline)
}
