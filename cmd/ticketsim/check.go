package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/jepsen"
	"ticketing/sim/report"
)

// checkCmd checks history files for linearizability.
type checkCmd struct {
	Files  []string `arg:"" name:"file" help:"Histories in the formats of 'go doc ./model/history'; - is stdin."`
	JSON   bool     `name:"json" help:"Print one JSON object per file."`
	HTML   string   `name:"html" placeholder:"PAGE" help:"Write a visualization of the first violation to this file."`
	From   string   `enum:"ticketing,jepsen" default:"ticketing" help:"File format; jepsen is the EDN of Jepsen."`
	Budget int64    `default:"1,000,000,000" help:"Maximum number of Porcupine steps per history."`
}

// Run checks every file, even if an earlier one fails.
func (c *checkCmd) Run(t *tool) error {
	if c.Budget < 1 {
		return fmt.Errorf("--budget: %d is below 1", c.Budget)
	}
	if c.HTML != "" && len(c.Files) > 1 {
		return errors.New("--html: give one history at a time")
	}

	chk := checker.New()
	chk.Budget = c.Budget
	var all error
	for i, name := range c.Files {
		var v checker.Result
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
		case <-t.ctx.Done(): // reading can block forever and cannot be canceled, so abandon the goroutine
			p.end()
			left := len(c.Files) - i
			return errors.Join(all,
				fmt.Errorf("%w: %d of %d files were not checked", context.Cause(t.ctx), left, len(c.Files)))
		}

		if c.JSON || v.Verdict != checker.Invalid {
			c.print(t, name, &v)
		}
		all = errors.Join(all, historyError(name, &v), err)
	}
	return all
}

// checkFile reads and checks one history. An unreadable file is an Invalid result; the error concerns only --html.
func (c *checkCmd) checkFile(chk *checker.Checker, name string, in io.Reader, p *progress) (checker.Result, error) {
	if name != "-" {
		f, err := os.Open(name)
		if path, ok := errors.AsType[*fs.PathError](err); ok {
			return invalid(path.Err), nil // the caller prints the file name
		}
		defer f.Close()
		in = f
	}

	read := history.Read
	if c.From == "jepsen" {
		read = jepsen.Read
	}
	h, err := readHistory(read, in, p)
	if err != nil {
		return invalid(err), nil
	}

	v := checkHistory(chk, h)
	if c.HTML == "" || v.Verdict == checker.Invalid {
		return v, nil
	}
	return v, report.WriteFile(c.HTML, func(w io.Writer) error { return chk.Visualize(w, h, v) })
}

func invalid(err error) checker.Result {
	return checker.Result{Verdict: checker.Invalid, Evidence: []string{err.Error()}}
}

// readHistory reads a history and reports progress. If in is a file, explanations will quote its lines.
func readHistory(read func(io.Reader) (*model.History, error), in io.Reader, p *progress) (*model.History, error) {
	tracked := &trackedReader{Reader: in, progress: p}
	f, ok := in.(*os.File)
	if ok {
		if info, err := f.Stat(); err == nil {
			tracked.size = uint64(info.Size())
		}
	}
	h, err := read(tracked)
	if ok && err == nil {
		h.Source = history.NewSource(f)
	}
	return h, err
}

// checkHistory checks h, and downgrades a vacuous Pass to Unknown.
func checkHistory(chk *checker.Checker, h *model.History) checker.Result {
	v := chk.Check(h)
	if v.Verdict == checker.Pass && v.Grants == 0 {
		v.Verdict = checker.Unknown
		v.Evidence = []string{fmt.Sprintf("nothing to check: there is no grant, "+
			"all are tainted, or a drift of %d ppm and an uncertainty of %d ns could explain any overlap",
			h.Header.DriftPPM, h.Header.UncertaintyNanos)}
	}
	return v
}

// historyError returns an error with the exit status for v, or nil for a Pass.
func historyError(name string, v *checker.Result) error {
	switch v.Verdict {
	case checker.Violation:
		return exitWith(statusViolation, "%s: %s is violated", name, v.Property)
	case checker.InternalError:
		return exitWith(statusInternal, "%s: internal error: the linear pass and Porcupine disagree", name)
	case checker.Unknown:
		return exitWith(statusUnknown, "%s: %s", name, v.Evidence[0])
	case checker.Invalid:
		return exitWith(statusUsage, "%s: %s", name, v.Evidence[0])
	}
	return nil
}

// print writes and flushes a verdict, because the next file may take long. Write errors are reported on exit.
func (c *checkCmd) print(t *tool, name string, v *checker.Result) {
	if c.JSON {
		t.encode(struct {
			File string `json:"file"`
			*checker.Result
		}{name, v})
	} else {
		var flags []string
		if c.From == "jepsen" {
			flags = []string{"--from", c.From}
		}
		printVerdict(t.out, name, v, flags...)
	}
	t.out.Flush()
}

// printVerdict prints v and, unless it is a Pass, the command that reproduces it with the given flags. The name is
// empty for a live run that saved no history.
func printVerdict(w io.Writer, name string, v *checker.Result, flags ...string) {
	fmt.Fprintf(w, "%s: %v; %d operations, %d grants\n", cmp.Or(name, "live"), v.Verdict, v.Ops, v.Grants)
	for _, f := range v.Violations {
		where := "key " + f.Key
		if f.Key == "" {
			where = "other keys"
		}
		count := "once, at"
		if f.Count > 1 {
			count = fmt.Sprintf("%d times, first at", f.Count)
		}
		fmt.Fprintf(w, "  %s on %s %s %v\n", f.Property, where, count, time.Duration(f.At))
		printEvidence(w, f.Evidence)
	}
	if v.Verdict != checker.Violation {
		printEvidence(w, v.Evidence)
	}
	if v.Verdict != checker.Pass && name != "" {
		fmt.Fprintf(w, "%s\n", report.Command(append([]string{"check", name}, flags...)...))
	}
}

func printEvidence(w io.Writer, lines []string) {
	for _, f := range lines {
		fmt.Fprintf(w, "    %s\n", f)
	}
}
