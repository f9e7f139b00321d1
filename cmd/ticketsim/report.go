package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// reportCmd reports on the latest sweep in each directory, and on the steps of a CI job.
type reportCmd struct {
	Dirs   []string   `arg:"" name:"dir" help:"Directories written by 'sweep --out'."`
	Out    string     `placeholder:"DIR" help:"Write the report files to DIR (default: the first directory)."`
	Night  nightFlag  `placeholder:"ID" help:"Count only the sweeps and steps of this nightly run."`
	Client clientFlag `placeholder:"./PACKAGE" help:"Client that was swept; needed to visualize its findings."`
	Driver string     `placeholder:"COMMAND" help:"Driver that was swept; needed to visualize its findings."`
	summaryFlags
	JSON bool `name:"json" help:"Print one JSON object per sweep."`
}

// Run implements "ticketsim report".
func (c *reportCmd) Run(t *tool) error {
	// Remove the old report first, so that it cannot be mistaken for the new one if this command fails.
	c.Out = cmp.Or(c.Out, c.Dirs[0])
	removeErr := report.Remove(c.Out)
	found, err := findResults(c.Dirs)
	if err != nil {
		return errors.Join(err, removeErr)
	}
	p := t.begin(work{activity: "reading the results"})
	r, err := report.Read(found.sweeps, found.steps, string(c.Night))
	p.end()
	if err != nil {
		return errors.Join(err, removeErr)
	}

	// If the findings cannot be drawn, write the report anyway, without their pages.
	err = t.unfinished(c.draw(t, r), "some findings have no page")
	err = errors.Join(cmp.Or(err, context.Cause(t.ctx)), r.Check(found.empty))
	_, r.Reasons = exit.Explain(err)
	c.print(t, r)
	return errors.Join(err, removeErr, c.write(t, r))
}

// draw replays the findings of the first client that the flags permit, if there is one.
func (c *reportCmd) draw(t *tool, r *report.Report) error {
	i := slices.IndexFunc(r.Findings, c.canRun)
	if i < 0 {
		return nil
	}
	s, err := t.session(r.Findings[i].Example.Spec, c.named(), "")
	if err != nil {
		return err
	}
	defer s.Close()

	p := t.begin(work{activity: "drawing the findings"})
	defer p.end()
	return r.DrawFindings(s)
}

// print writes the report to stdout.
func (c *reportCmd) print(t *tool, r *report.Report) {
	for _, total := range r.Totals {
		summary := sweepReport{Total: &total.Total, name: total.Name, findings: r.Findings, err: total.Check()}
		if c.JSON {
			summary.findings = report.Findings(total.Shards...)
			t.encode(summary.json())
		} else {
			summary.print(t, c.summaryFlags)
		}
	}
	if c.JSON {
		return
	}

	for _, step := range r.Steps {
		fmt.Fprintln(t.out, step)
	}
	if night := r.NightText(); night != "" {
		fmt.Fprint(t.out, "\n", t.headline(night))
	}
	fmt.Fprint(t.out, r.TablesText())
	report.WriteFindings(t.out, r.Findings, r.FirstTimeline(), t.headline)
	fmt.Fprint(t.out, r.BisectText())
}

// canRun reports whether f still fails and the flags permit running its client.
func (c *reportCmd) canRun(f sweep.Finding) bool {
	return f.Fails() && c.named().permit(f.Example.Spec) == nil
}

func (c *reportCmd) named() clientFlags { return clientFlags{Client: c.Client, Driver: c.Driver} }

// foundResults lists what findResults found.
type foundResults struct {
	sweeps []string // directories with result files
	steps  []report.Step
	empty  []string // roots that contain neither, and sweep directories with replay files but no result file
}

// findResults searches the given directories recursively. It returns each sweep directory and step only once, even if
// several paths lead to it.
func findResults(roots []string) (found foundResults, err error) {
	var seen []string
	isNew := func(name string) bool {
		isSeen := slices.ContainsFunc(seen, func(other string) bool { return sameFile(other, name) })
		if !isSeen {
			seen = append(seen, name)
		}
		return !isSeen
	}

	for _, root := range roots {
		hasResults := false
		err := walkFiles(root, func(name string, isDir bool) error {
			switch dir := filepath.Dir(name); {
			case isDir && sweep.HasResults(name):
				hasResults = true
				if isNew(name) {
					found.sweeps = append(found.sweeps, filepath.Clean(name))
				}
			case filepath.Ext(name) == ".replay" && sweep.WasSwept(dir) && !sweep.HasResults(dir):
				if hasResults = true; isNew(dir) { // Its findings may still fail.
					found.empty = append(found.empty, dir)
				}
			case filepath.Base(name) == report.StepFile:
				hasResults = true
				if isNew(name) {
					step, err := report.ReadStep(dir)
					found.steps = append(found.steps, step)
					return err
				}
			}
			return nil
		})
		if err != nil {
			return found, err
		}
		if !hasResults {
			found.empty = append(found.empty, root)
		}
	}
	slices.Sort(found.sweeps)
	return found, nil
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
