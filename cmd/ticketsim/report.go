package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// reportCmd adds up the results of sweeps. If a directory has results of several builds, those of the last one count.
type reportCmd struct {
	Dirs     []string `arg:"" name:"dir" help:"Directories of sweep --out, or above them. The last build counts."`
	Out      string   `placeholder:"DIR" help:"Write the files of the report to DIR (default the first one)."`
	Counters bool     `help:"Print how often each thing happened."`
	JSON     bool     `name:"json" help:"Print one JSON object for each scenario."`
}

// reportFiles are the forms of the report that are written to files.
var reportFiles = []struct {
	name  string
	write func(*report.Report, io.Writer) error
}{
	{"summary.md", (*report.Report).WriteSummary},
	{"junit.xml", (*report.Report).WriteJUnit},
	{"findings.json", (*report.Report).WriteJSON},
	{"report.html", (*report.Report).WriteHTML},
}

func (c *reportCmd) Run(t *tool) error {
	results, err := c.read(t)
	if err != nil {
		return err
	}
	r := report.New(results, sweep.NewSession(t.newRunner))
	if len(r.Totals) == 0 {
		return exitWith(statusUndecided, "nothing ran")
	}
	var ran []sweep.Finding
	for _, total := range r.Totals {
		ran = append(ran, total.Findings...)
		one := sweepReport{Chunk: &total.Chunk}
		err = errors.Join(err, one.check(t.ctx), missingError(total))
		if c.JSON {
			t.encode(total)
			continue
		}
		one.print(t.out)
		if len(total.Repeated) > 0 {
			fmt.Fprintf(t.out, "Seeds that ran more than once, and count once: %s\n", listed(total.Repeated))
		}
	}
	err = errors.Join(err, checkCases(r.Findings, ran))
	_, r.Failed = statusOf(err)
	if !c.JSON {
		report.WriteFindings(t.out, r.Findings)
	}
	if c.Counters && !c.JSON {
		for _, total := range r.Totals {
			fmt.Fprintf(t.out, "\n%s:\n", total.Scenario)
			printCounters(t.out, total.Probes)
		}
	}
	return errors.Join(err, c.write(t, r))
}

// read reads the results in the directories and below them: a night of several machines leaves a directory of each.
func (c *reportCmd) read(t *tool) (*sweep.Results, error) {
	var dirs []string
	size := uint64(0)
	for _, dir := range c.Dirs {
		before := len(dirs)
		// The slash at the end follows a symbolic link.
		err := filepath.WalkDir(dir+"/", func(file string, entry fs.DirEntry, err error) error {
			if err != nil || entry.Name() != sweep.ChunkFile {
				return err
			}
			dirs = append(dirs, filepath.Dir(file))
			info, err := entry.Info()
			if err == nil {
				size += uint64(info.Size())
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if len(dirs) == before {
			return nil, fmt.Errorf("%s has no results of sweep --out", dir)
		}
	}
	p := t.begin(work{unit: "bytes of results"})
	defer p.end()
	return sweep.ReadResults(dirs, func(bytes uint64) { p.update(bytes, size, "") })
}

func (c *reportCmd) write(t *tool, r *report.Report) error {
	p := t.begin(work{unit: "writing the report"})
	defer p.end()
	dir := c.Out
	if dir == "" {
		dir = c.Dirs[0]
	} else if err := os.MkdirAll(dir, 0o777); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	for _, file := range reportFiles {
		render := func(w io.Writer) error { return file.write(r, w) }
		if err := report.WriteFile(filepath.Join(dir, file.name), render); err != nil {
			return fmt.Errorf("the report cannot be written: %w. Choose a directory with --out", err)
		}
	}
	if !c.JSON {
		fmt.Fprintf(t.out, "\nmore in %s\n", filepath.Join(dir, "report.html"))
	}
	return nil
}

// missingError names what no directory has.
func missingError(t *sweep.Total) (err error) {
	if len(t.Absent) > 0 {
		err = exitWith(statusUndecided, "%s: no directory of shard %s", t.Scenario, listed(t.Absent))
	}
	if len(t.Missing) > 0 {
		err = errors.Join(err, exitWith(statusUndecided, "%s: %s seeds are missing: %s",
			t.Scenario, report.FormatNumber(t.Missing.Seeds()), listed(t.Missing)))
	}
	return err
}

const listedMax = 8

func listed[T fmt.Stringer](items []T) string {
	var names []string
	for _, item := range items[:min(len(items), listedMax)] {
		names = append(names, item.String())
	}
	list := strings.Join(names, ", ")
	if more := len(items) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
