package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// A driver holds the description and test results for one of the vendor's clients.
type driver struct {
	Name    string
	About   string
	Defects []defect
	Sweep   *sweep.Total

	benchmark benchmark
	known     spec.Known
	problems  []string // failures that prevent the page from being written
}

// A defect describes a known bug and the replay file that reproduces it in one client. Defects with the same name have
// the same title and text.
type defect struct {
	Name, Title, Text string
	Driver            string
	Replay            *replay.File
	Command           string // shell command that replays the defect
}

// testDriver builds, tests and benchmarks the driver in dir.
func testDriver(ctx context.Context, dir string) (*driver, error) {
	d, err := load(dir)
	if err != nil {
		return nil, err
	}
	if out, err := exec.CommandContext(ctx, path.Join(dir, "build")).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build: %w\n%s", err, out)
	}
	a, err := process.Open(ctx, path.Join(dir, "run"))
	if err != nil {
		return nil, err
	}
	if err := d.replayDefects(a); err != nil {
		return nil, err
	}
	if err := d.sweep(ctx, a, seeds); err != nil || len(d.problems) > 0 {
		return d, err // Skip the benchmark: no page will be written, and a crash there would hide the problems.
	}
	d.benchmark, err = runBenchmark(ctx, d.Name, a)
	return d, err
}

// load reads the driver's description, known violations and defects from dir.
func load(dir string) (*driver, error) {
	about, err := os.ReadFile(path.Join(dir, "about.md"))
	if err != nil {
		return nil, err
	}
	d := &driver{Name: path.Base(dir), About: strings.TrimSpace(string(about))}
	if d.known, err = session.LoadKnown(path.Join(dir, "known.txt"), spec.Known.CheckBuiltIn); err != nil {
		return nil, err
	}

	names, err := filepath.Glob(path.Join(dir, "defects", "*.replay"))
	for _, name := range names {
		found, err := loadDefect(d.Name, name)
		if err != nil {
			return nil, err
		}
		d.Defects = append(d.Defects, found)
	}
	return d, err
}

// loadDefect reads a driver's replay file and the description with the same name in defectsDir.
func loadDefect(driver, replayFile string) (defect, error) {
	name := strings.TrimSuffix(filepath.Base(replayFile), ".replay")
	text, err := os.ReadFile(path.Join(defectsDir, name+".md"))
	if err != nil {
		return defect{}, err
	}
	file, err := replay.Load(replayFile)
	if err != nil {
		return defect{}, err
	}
	title, body, _ := strings.Cut(string(text), "\n")
	return defect{
		Name:    name,
		Title:   strings.TrimPrefix(title, "# "),
		Text:    strings.TrimSpace(body),
		Driver:  driver,
		Replay:  file,
		Command: report.ReplayCommand(replayFile, file.Spec),
	}, nil
}

// replayDefects records a problem for each replay file that no longer reproduces its violation.
func (d *driver) replayDefects(a *adapter.Adapter) error {
	s := session.New(a)
	defer s.Close()
	for _, x := range d.Defects {
		r, err := s.Investigate(context.Background(), session.Request{File: x.Replay})
		if err != nil {
			return err
		}
		if r.Result.Verdict != sim.Violation || !x.Replay.Expects(r.Result) {
			d.problems = append(d.problems, fmt.Sprintf("%s: %s no longer reproduces:\n%s", d.Name, x.Name, x.Command))
		}
	}
	return nil
}

// sweep runs the first n seeds and records a problem if it finds a failure not listed in known.txt.
func (d *driver) sweep(ctx context.Context, a *adapter.Adapter, n uint64) (err error) {
	d.Sweep, err = sweep.Run(ctx, sweep.Options{
		Known: d.known, Seeds: sweep.Range{To: n}, Workers: runtime.GOMAXPROCS(0), Adapter: a,
	})
	if d.Sweep.Failed() > 0 || len(d.Sweep.NewViolations()) > 0 {
		var b strings.Builder
		fmt.Fprintf(&b, "%s has findings that are not in known.txt:\n%s", d.Name, report.KnownText(d.Sweep))
		findings := report.Findings(&sweep.Result{Total: *d.Sweep})
		report.WriteFindings(&b, findings, nil, func(line string) string { return line + "\n" })
		d.problems = append(d.problems, b.String())
	}
	for _, s := range d.Sweep.Shortfalls() {
		d.problems = append(d.problems, d.Name+": "+s.Reason)
	}
	return cmp.Or(err, ctx.Err())
}
