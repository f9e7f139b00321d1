package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

type sweepCmd struct {
	Seeds *sweep.Range   `placeholder:"A..B" help:"Run seeds A to B-1 (default 0..10000; unbounded with --for)."`
	For   *time.Duration `placeholder:"DURATION" help:"Stop starting new seeds after this long, for example 10m."`
	Out   string         `placeholder:"DIR" help:"Save results and findings in DIR, resuming any earlier sweep."`
	summaryFlags
	specFlags

	Jobs        jobsFlag     `group:"output" placeholder:"N" help:"Run N parallel simulations (default: one per CPU)."`
	MaxFindings int          `group:"output" placeholder:"N" default:"10" help:"Stop after N findings (default 10)."`
	Shard       *sweep.Shard `group:"output" placeholder:"I/N" help:"${shard}"`
	Night       nightFlag    `group:"output" placeholder:"ID" help:"ID of the nightly run that this shard belongs to."`
	Probes      bool         `group:"output" help:"Print the hit count of every coverage probe."`
	JSON        bool         `group:"output" name:"json" help:"Print the result as one JSON object."`
}

const shardFlagHelp = "Run shard I of N, counting from 0 (default: from JOB_COMPLETION_INDEX and JOB_COMPLETIONS)."

// A nightFlag is the value of --night: a nightly run ID. See [sweep.Plan.NightlyID].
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
	spec, err := c.spec()
	switch {
	case err != nil:
		return err
	case c.For != nil && *c.For <= 0:
		return fmt.Errorf("--for: %v is not positive", *c.For)
	case c.MaxFindings < 1:
		return fmt.Errorf("--max-findings: %d is not positive", c.MaxFindings)
	case c.Night != "" && c.Out == "":
		return errors.New("--night needs --out")
	}

	plan, err := c.plan(spec)
	if err != nil {
		return err
	}
	if c.Out != "" { // Remove the stale report first, in case the client fails to compile.
		if err := report.Remove(c.Out); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
	}
	if err := c.checkApplicable(t, spec); err != nil {
		return err
	}
	client, err := t.client(spec, c.clientFlags)
	if err != nil {
		return err
	}
	plan.Build = sweep.NewSession(client).Build()

	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // the live heap is small, so the default collects too often
	}
	r, err := c.sweep(t, plan, sweep.Debuggable(client))
	if r == nil {
		return err
	}
	if names := r.NotInjected(); names != nil {
		fmt.Fprintln(t.stderr, "ticketsim: --faults: no seed injected", strings.Join(names, ", "))
	}
	r.named = c.namedChecks()
	err = errors.Join(err, r.check(t.ctx))
	overall, reasons := statusOf(err)

	if c.JSON {
		t.encode(struct {
			*sweep.Chunk
			Findings []sweep.Finding   `json:"findings,omitzero"`
			Commands map[string]string `json:"rule_commands,omitempty"`
			Failed   string            `json:"failed,omitempty"`
		}{r.Chunk, r.found, report.RuleCommands(r.Chunk), reasons})
		return err
	}
	r.status = overall
	r.listIDs = c.Known != nil
	r.print(t.out, c.summaryFlags)
	report.WriteFindings(t.out, r.found)
	if c.Probes {
		printProbes(t.out, r.Probes)
	}
	return err
}

// plan selects the seeds to run, according to the flags and the environment.
func (c *sweepCmd) plan(spec sim.Spec) (sweep.Plan, error) {
	p := sweep.Plan{Spec: spec, Seeds: sweep.Range{To: 10_000}, NightlyID: string(c.Night)}
	p.Commit = report.Commit(spec)
	p.Timed = c.For != nil
	if p.Timed {
		p.Seeds.To = math.MaxUint64
	}
	if c.Seeds != nil {
		p.Seeds = *c.Seeds
	}

	if c.Shard != nil {
		p.Shard = *c.Shard
		return p, nil
	}
	index := os.Getenv("JOB_COMPLETION_INDEX") // Kubernetes sets it in the pods of an Indexed Job
	if index == "" {
		return p, nil
	}
	err := p.Shard.UnmarshalText([]byte(index + "/" + os.Getenv("JOB_COMPLETIONS")))
	if err != nil {
		err = fmt.Errorf("JOB_COMPLETION_INDEX is set: set JOB_COMPLETIONS as well, or --shard: %w", err)
	}
	return p, err
}

// sweep runs a plan. It returns an error if the sweep stopped early or could not use the output directory. The report
// is nil if the sweep could not start.
func (c *sweepCmd) sweep(t *tool, plan sweep.Plan, client *adapter.Adapter) (*sweepReport, error) {
	o := sweep.Options{
		Spec: plan.Spec, Seeds: plan.Seeds, Shard: plan.Shard,
		Workers: c.Jobs.workers(), FindingsMax: c.MaxFindings, Adapter: client,
	}

	announcer := t.announcer()
	var store *sweep.Store
	if c.Out != "" {
		p := t.begin(work{activity: "replaying the findings of earlier sweeps"})
		var err error
		if store, err = sweep.OpenStore(c.Out, client, report.Comment); err == nil {
			defer store.Close()
			o.Skip, err = store.Begin(plan, plan.Timed && c.Seeds == nil)
		}
		p.end()
		if err != nil {
			return nil, fmt.Errorf("--out: %w", err)
		}
		announcer.Findings(store.Findings())
		o.Chunk = store.AddChunk
	}

	ctx := t.ctx
	var limit time.Duration
	if c.For != nil {
		var cancel func()
		limit = *c.For
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}

	p := t.begin(work{unit: "seeds", limit: limit})
	seeds := o.Seeds.To - o.Seeds.From - min(o.Seeds.To-o.Seeds.From, o.Skip.Seeds())
	seeds /= max(1, o.Shard.Count)
	p.update(0, seeds, "")
	o.Progress = func(total *sweep.Chunk) {
		announcer.Update(total)
		p.update(total.Seeds, seeds, fmt.Sprintf("findings: %d", total.NumFindings()))
	}
	total, err := sweep.Run(ctx, o)
	p.end()

	var early error
	switch {
	case errors.Is(err, sweep.ErrFindingsMax):
		early = exitWith(statusUnknown, "--max-findings %d ended the sweep early", c.MaxFindings)
		err = nil
	case errors.Is(err, sweep.ErrDriver) && total.Seeds == 0:
		return nil, err
	case errors.Is(err, sweep.ErrDriver):
		early, err = err, nil
	case errors.Is(err, sweep.ErrWorker):
		early = exitWith(statusInternal, "%v", err)
		err = nil
	case errors.Is(err, sweep.ErrCrashesMax):
		early = exitWith(statusUnknown, "%v", err)
		err = nil
	}

	r := &sweepReport{Chunk: total, shard: plan.Shard, ran: total.Seeds, took: time.Since(p.began)}
	for i := range total.Findings {
		total.Findings[i].Commit = plan.Commit
	}
	r.found = sweep.Ranked(total.Findings)
	if store == nil {
		return r, errors.Join(err, early)
	}

	if errors.Join(err, early, t.ctx.Err()) == nil {
		err = store.MarkComplete()
	}
	if err == nil {
		p := t.begin(work{activity: "shrinking the findings"})
		err = store.End(t.ctx, c.Jobs.workers())
		p.end()
	}
	if err != nil {
		r.found = withoutFiles(r.found, store.Findings())
		return r, errors.Join(fmt.Errorf("--out: %w", err), early)
	}
	// Report everything in the directory, including the results of earlier sweeps.
	r.Chunk = &store.Total(&plan).Chunk
	r.found = store.Findings()
	return r, early
}

// withoutFiles merges new and stored findings after the output directory has become unusable. If a stored finding can
// be reproduced from a seed, we clear its ReplayFile, since the file may be gone.
func withoutFiles(found, stored []sweep.Finding) []sweep.Finding {
	for _, f := range stored {
		if f.Runs > 0 {
			f.ReplayFile = ""
		}
		if !slices.ContainsFunc(found, func(other sweep.Finding) bool { return other.ID == f.ID }) {
			found = append(found, f)
		}
	}
	return sweep.Ranked(found)
}
