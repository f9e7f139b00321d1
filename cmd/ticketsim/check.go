package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report"
)

// checkCmd checks history files for linearizability.
type checkCmd struct {
	Files  []string `arg:"" name:"file" help:"Histories from run --history or live --out; - is stdin."`
	JSON   bool     `name:"json" help:"Print one JSON object per file."`
	HTML   string   `name:"html" placeholder:"PAGE" help:"Write a visualization of the first violation to this file."`
	Budget int64    `default:"1,000,000,000" help:"Maximum number of Porcupine steps per history."`

	CheckTimeouts bool `help:"Report a violation if an acquire times out while its lock is free."`
}

// A fileResult is the result of checking one file.
type fileResult struct {
	File string `json:"file"` // empty for a live run that saved no history
	checker.Result
}

// Run checks every file, even if an earlier one fails.
func (c *checkCmd) Run(t *tool) error {
	if c.Budget < 1 {
		return fmt.Errorf("--budget: %d is below 1", c.Budget)
	}
	if c.HTML != "" && len(c.Files) > 1 {
		return errors.New("--html: only one history can be visualized at a time")
	}
	if err := t.checkOutputs(c.Files, outputFlag{flag: "--html", name: c.HTML}); err != nil {
		return err
	}

	chk := checker.New()
	chk.Budget = c.Budget
	var all error
	for i, name := range c.Files {
		var v fileResult
		var err error
		done := make(chan struct{})
		p := t.begin(work{unit: "bytes"})
		go func() {
			defer close(done)
			v, err = c.checkFile(chk, name, t.stdin, p)
		}()
		select {
		case <-done:
			p.end()
		case <-t.ctx.Done(): // a read can block forever and cannot be cancelled, so abandon the goroutine
			p.end()
			left := len(c.Files) - i
			return errors.Join(all,
				fmt.Errorf("%w: %d of %d files were not checked", context.Cause(t.ctx), left, len(c.Files)))
		}

		if c.JSON || v.Verdict != checker.Invalid {
			c.print(t, &v)
		}
		all = errors.Join(all, historyError(name, &v.Result), err)
	}
	return all
}

// checkFile reads and checks one history. An unreadable file yields an Invalid result. The error is non-nil only if the
// --html page cannot be written.
func (c *checkCmd) checkFile(chk *checker.Checker, name string, in io.Reader, p *progress) (fileResult, error) {
	if name != "-" {
		f, err := os.Open(name)
		if path, ok := errors.AsType[*fs.PathError](err); ok {
			return unchecked(name, checker.Invalid, path.Err), nil // the caller prints the file name
		}
		defer f.Close()
		in = f
	}

	tracked := &trackedReader{Reader: in, progress: p}
	if f, ok := in.(*os.File); ok {
		if info, err := f.Stat(); err == nil {
			tracked.size = uint64(info.Size())
		}
	}
	h, err := history.Read(&memoryGuard{Reader: tracked})
	if host.Reached(err) {
		return unchecked(name, checker.Unknown, err), nil
	}
	if err != nil {
		return unchecked(name, checker.Invalid, err), nil
	}
	h.Header.CheckTimeouts = h.Header.CheckTimeouts || c.CheckTimeouts

	v := fileResult{File: name, Result: checkHistory(chk, h)}
	if c.HTML == "" || v.Verdict == checker.Invalid {
		return v, nil
	}
	return v, output.Write(c.HTML, func(w io.Writer) error { return chk.Visualize(w, h, v.Result) })
}

// A memoryGuard ends the reading of a history that the host's limits leave no room to check. Otherwise the Go runtime
// would abort with a stack dump.
type memoryGuard struct {
	io.Reader
	lines int
}

// Read implements io.Reader.
func (g *memoryGuard) Read(into []byte) (int, error) {
	const (
		linesPerCheck = 1 << 17
		bytesPerLine  = 256 // what checking an operation takes, beyond the memory for reading it
	)
	n, err := g.Reader.Read(into)
	before := g.lines
	if g.lines += bytes.Count(into[:n], []byte("\n")); g.lines/linesPerCheck > before/linesPerCheck {
		err = cmp.Or(host.CheckMemory(g.lines*bytesPerLine), err)
	}
	return n, err
}

func unchecked(name string, v checker.Verdict, err error) fileResult {
	return fileResult{File: name, Verdict: v, Evidence: []string{err.Error()}}
}

// checkHistory checks h. It downgrades Pass to Unknown if the history contains no checkable grants.
func checkHistory(chk *checker.Checker, h *model.History) checker.Result {
	v := chk.Check(h)
	if v.Verdict == checker.Pass && v.Grants == 0 {
		v.Verdict = checker.Unknown
		v.Evidence = []string{"nothing to check: " + whyVacuous(h)}
	}
	return v
}

// whyVacuous explains why h contains no checkable grants.
func whyVacuous(h *model.History) string {
	var grants, trusted int
	for op, outcome := range h.Outcomes() {
		if op.Kind == model.Acquire && op.Token != 0 {
			grants++
		}
		if outcome == model.Granted {
			trusted++
		}
	}
	but := fmt.Sprintf("there are %d grants, but ", grants)
	if grants == 1 {
		but = "there is 1 grant, but "
	}

	switch {
	case grants == 0:
		return "there is no grant"
	case trusted == 0:
		return but + "every token is tainted"
	}
	return but + fmt.Sprintf("a drift of %d ppm lets every lease expire immediately", h.Header.DriftPPM)
}

// historyError returns an error with the exit status for v, or nil for a Pass.
func historyError(name string, v *checker.Result) error {
	f := sim.Decisive(sim.HistoryFailures(v), sim.Spec{}, "")
	switch {
	case f == nil:
		return nil
	case v.Verdict == checker.Invalid: // The user supplied the history, so this is bad input rather than a client bug.
		return exit.With(exit.Usage, "%s: %s", name, f.Notes[0])
	case v.Verdict == checker.Violation:
		return exit.With(exit.Violation, "%s: violation of %s", name, f.Property)
	}
	return exit.WithVerdict(sim.VerdictOf(f), name+": "+f.Notes[0])
}

// print writes a verdict and flushes it, because the next file may take a while. Write errors are reported on exit.
func (c *checkCmd) print(t *tool, v *fileResult) {
	switch {
	case c.JSON:
		t.encode(v)
	case c.CheckTimeouts:
		printVerdict(t.out, v, "--check-timeouts")
	default:
		printVerdict(t.out, v)
	}
	t.out.Flush()
}

// printVerdict prints v and, unless it is a Pass, the command that reproduces it with the given flags.
func printVerdict(w io.Writer, v *fileResult, flags ...string) {
	grants := display.Plural(v.Grants, "grant")
	if v.Grants == 0 {
		grants = "no checkable grant"
	}
	fmt.Fprintf(w, "%s: %v; %s, %s\n", cmp.Or(v.File, "live"), v.Verdict, display.Plural(v.Ops, "operation"), grants)
	for _, f := range v.Violations {
		where := "lock " + history.KeyText(f.Key)
		if f.Key == "" {
			where = "other locks"
		}
		count := "once, at"
		if f.Count > 1 {
			count = fmt.Sprintf("%d times, first at", f.Count)
		}
		fmt.Fprintf(w, "  %s on %s %s %s\n", f.Property, where, count, model.Seconds(f.At))
		printEvidence(w, f.Evidence)
	}
	if v.Verdict != checker.Violation {
		printEvidence(w, v.Evidence)
	}
	if v.Verdict != checker.Pass && v.File != "" {
		fmt.Fprintf(w, "%s\n", report.Command(append([]string{"check", v.File}, flags...)...))
	}
}

func printEvidence(w io.Writer, lines []string) {
	for _, f := range lines {
		fmt.Fprint(w, display.Wrap("    "+f, 8))
	}
}
