package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// reportCmd merges sweep results. In each directory, it counts only the seeds run by the most recent build.
type reportCmd struct {
	Dirs   []string   `arg:"" name:"dir" help:"Directories written by 'sweep --out'."`
	Out    string     `placeholder:"DIR" help:"Write the report files to DIR (default: the first directory)."`
	Night  nightFlag  `placeholder:"ID" help:"Require all shards of this nightly run (default: the latest)."`
	Client clientFlag `placeholder:"./PACKAGE" help:"Client that was swept; needed to visualize its findings."`
	Driver string     `placeholder:"COMMAND" help:"Driver that was swept; needed to visualize its findings."`
	Known  []string   `sep:"none" placeholder:"FILE" help:"Override the sweeps' lists of known violations."`
	summaryFlags
	Probes bool `help:"Print the hit count of every coverage probe."`
	JSON   bool `name:"json" help:"Print one JSON object per scenario."`
}

// Run implements "ticketsim report".
func (c *reportCmd) Run(t *tool) error {
	// Remove the old report first, so that it cannot be mistaken for the new one if this command fails.
	c.Out = cmp.Or(c.Out, c.Dirs[0])
	removeErr := report.Remove(c.Out)
	r, err := c.read(t)
	if err != nil {
		return errors.Join(err, removeErr)
	}

	if i := slices.IndexFunc(r.Findings, c.canRun); i >= 0 {
		// If the session cannot be opened, write the report anyway, without the per-finding pages.
		if r.Session, err = t.session(r.Findings[i].Example.Spec, c.named()); err == nil {
			defer r.Session.Close()
		}
	}

	err = errors.Join(err, checkReport(t.ctx, r))
	overall, reasons := statusOf(err)
	r.Failed = reasons

	for _, total := range r.Totals {
		if c.JSON {
			t.encode(struct {
				*sweep.Total
				Failed string `json:"failed,omitempty"`
			}{total, reasons})
			continue
		}
		summary := sweepReport{Chunk: &total.Chunk, status: overall, listIDs: c.Known != nil}
		summary.print(t.out, c.summaryFlags)
		if total.Repeats > 0 {
			fmt.Fprintf(t.out, "Duplicate seeds, which add %s to these numbers: %s\n",
				report.Plural(total.Repeats, "run"), formatList(total.Repeated))
		} else if len(total.Repeated) > 0 {
			fmt.Fprintf(t.out, "Duplicate seeds, counted once: %s\n", formatList(total.Repeated))
		}
	}

	if !c.JSON {
		if text := r.LeftOutText(); text != "" {
			fmt.Fprintln(t.out, text)
		}
		for _, step := range r.Steps {
			fmt.Fprintln(t.out, step)
		}
		report.WriteFindings(t.out, r.Findings)
	}
	if c.Probes && !c.JSON {
		for _, total := range r.Totals {
			fmt.Fprintf(t.out, "\n%s:\n", total.Label())
			printProbes(t.out, total.Probes)
		}
	}
	return errors.Join(err, removeErr, c.write(t, r))
}

// checkReport returns every reason why r does not pass, or nil if it does.
func checkReport(ctx context.Context, r *report.Report) (err error) {
	var ran []sweep.Finding
	for _, total := range r.Totals {
		ran = append(ran, total.Findings...)
		summary := sweepReport{Chunk: &total.Chunk}
		err = errors.Join(err, summary.check(ctx))
	}
	for _, gap := range r.Gaps {
		err = errors.Join(err, gapError(gap))
	}
	for _, step := range r.Steps {
		err = errors.Join(err, stepError(step))
	}
	for _, dir := range r.Unfinished {
		err = errors.Join(err, exitWith(statusUnknown, "%s: the sweep did not finish or ran no seeds", dir))
	}
	for _, dir := range r.Stale {
		err = errors.Join(err, exitWith(statusUnknown,
			"%s contains a failure but was not swept in this nightly run: sweep into it again or remove it", dir))
	}
	return errors.Join(err, checkFindings(r.Findings, ran))
}

// canRun reports whether f still fails and the flags permit running its client.
func (c *reportCmd) canRun(f sweep.Finding) bool {
	return f.Fails() && c.named().permit(f.Example.Spec) == nil
}

func (c *reportCmd) named() clientFlags { return clientFlags{Client: c.Client, Driver: c.Driver} }

// stepError converts the outcome of a CI step to an error with an exit status. It returns nil if the step passed.
func stepError(step report.Step) error {
	switch s := status(step.Status); s {
	case statusPassed:
		return nil
	case statusViolation:
		return exitWith(s, "%v", step)
	case report.Unfinished, report.Skipped, statusUnknown, statusInterrupt, statusTerminated:
		return exitWith(statusUnknown, "%v", step)
	}
	return exitWith(statusInternal, "%v", step)
}

// find searches c.Dirs recursively and returns all sweep directories and CI step results.
func (c *reportCmd) find() (sweeps []string, steps []report.Step, err error) {
	for _, dir := range c.Dirs {
		before := len(sweeps) + len(steps)
		err := walkFiles(dir, func(file string) (err error) {
			switch filepath.Base(file) {
			case sweep.ChunkFile:
				sweeps = append(sweeps, filepath.Dir(file))
			case report.StepFile:
				var step report.Step
				step, err = report.ReadStep(filepath.Dir(file))
				steps = append(steps, step)
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
		if len(sweeps)+len(steps) == before {
			return nil, nil, fmt.Errorf("%s contains no results from sweep --out", dir)
		}
	}
	return sweeps, steps, nil
}

// read loads the results under the given directories.
func (c *reportCmd) read(t *tool) (*report.Report, error) {
	known, err := loadKnown(c.Known)
	if err != nil {
		return nil, err
	}
	dirs, steps, err := c.find()
	if err != nil {
		return nil, err
	}

	p := t.begin(work{activity: "reading the results"})
	defer p.end()
	all, err := sweep.ReadResults(dirs...)
	if err != nil {
		return nil, err
	}
	if c.Known != nil {
		for _, results := range all {
			results.SetKnown(known)
		}
	}
	r := report.New(string(c.Night), all...)
	r.Steps = steps
	return r, nil
}

// write saves the report in all formats.
func (c *reportCmd) write(t *tool, r *report.Report) error {
	p := t.begin(work{activity: "writing the report"})
	defer p.end()

	if err := os.MkdirAll(c.Out, 0o777); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	if err := r.Save(c.Out); err != nil {
		return fmt.Errorf("cannot write the report: %w; choose another directory with --out", err)
	}

	if !c.JSON {
		fmt.Fprintf(t.out, "\nmore in %s\n", filepath.Join(c.Out, report.HTMLFile))
	}
	return nil
}

// gapError returns the error for the shards or seeds that are missing from the results.
func gapError(g sweep.Gap) (err error) {
	if len(g.Absent) == 0 && len(g.Missing) == 0 {
		return exitWith(statusUnknown, "no results for nightly run %s", g.NightlyID)
	}
	name := g.Label()
	if g.NightlyID != "" {
		name += fmt.Sprintf(" in nightly run %s, found in %s", g.NightlyID, g.Dir)
	}
	if len(g.Absent) > 0 {
		err = exitWith(statusUnknown, "%s: no results for shard %s", name, formatList(g.Absent))
	}
	if len(g.Missing) > 0 {
		err = errors.Join(err, exitWith(statusUnknown, "%s: %s seeds are missing: %s",
			name, report.FormatNumber(g.Missing.Seeds()), formatList(g.Missing)))
	}
	return err
}

const listMax = 8

// formatList joins the first listMax items with commas and counts the rest.
func formatList[T fmt.Stringer](items []T) string {
	var names []string
	for _, item := range items[:min(len(items), listMax)] {
		names = append(names, item.String())
	}
	list := strings.Join(names, ", ")
	if more := len(items) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
