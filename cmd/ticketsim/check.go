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

type checkCmd struct {
	Files  []string `arg:"" name:"file" help:"Histories in the formats of 'go doc ./model'; - is stdin."`
	JSON   bool     `name:"json" help:"Print one JSON object a file."`
	HTML   string   `name:"html" placeholder:"PAGE" help:"Write a picture of the first violation to this file."`
	From   string   `enum:"ticketing,jepsen" default:"ticketing" help:"The format. jepsen: EDN of Jepsen or Knossos."`
	Budget int64    `default:"1,000,000,000" help:"Steps of Porcupine for each history."`
}

func (c *checkCmd) Run(t *tool) error {
	judge := checker.New()
	if judge.Budget = c.Budget; c.Budget < 1 {
		return fmt.Errorf("--budget: %d is below 1", c.Budget)
	}
	if c.HTML != "" && len(c.Files) > 1 {
		return errors.New("--html: give one history at a time")
	}
	var all error
	for i, name := range c.Files {
		var v checker.Result
		var err error
		judged, p := make(chan struct{}), t.begin(work{unit: "bytes"})
		go func() {
			defer close(judged)
			v, err = c.judgeFile(judge, name, t.stdin, p)
		}()
		select {
		case <-judged:
			p.end()
		case <-t.ctx.Done(): // a long history, a stdin that does not end, or a pipe without a writer
			p.end()
			left := len(c.Files) - i
			return errors.Join(all,
				fmt.Errorf("%w: %d of %d files were not judged", context.Cause(t.ctx), left, len(c.Files)))
		}
		if c.JSON || v.Verdict != checker.Invalid {
			c.print(t, name, &v)
		}
		all = errors.Join(all, exitOfVerdict(name, &v), err)
	}
	return all
}

// judgeFile reads and judges one history. The error is about the page.
func (c *checkCmd) judgeFile(judge *checker.Checker, name string, in io.Reader, p *progress) (checker.Result, error) {
	if name != "-" {
		f, err := os.Open(name)
		if path := (*fs.PathError)(nil); errors.As(err, &path) {
			return invalid(path.Err), nil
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
	v := judgeHistory(judge, h)
	if c.HTML == "" || v.Verdict == checker.Invalid {
		return v, nil
	}
	err = report.WriteFile(c.HTML, func(w io.Writer) error { return judge.Visualize(w, h) })
	if errors.Is(err, checker.ErrNoGrants) {
		err = exitWith(statusUndecided, "--html: %v", err)
	}
	return v, err
}

func invalid(err error) checker.Result {
	return checker.Result{Verdict: checker.Invalid, Evidence: []string{err.Error()}}
}

// readHistory reads a history. Verdicts quote its lines if it comes from a file.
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

// judgeHistory judges a history. One in which nothing can be contradicted is inconclusive.
func judgeHistory(judge *checker.Checker, h *model.History) checker.Result {
	v := judge.Check(h)
	if v.Verdict == checker.Pass && v.Grants == 0 {
		v.Verdict, v.Evidence = checker.Unknown, []string{fmt.Sprintf("nothing could be judged: there is no grant, "+
			"all are tainted, or clocks with a drift of %d ppm and an uncertainty of %d ns explain whatever happens",
			h.Header.DriftPPM, h.Header.UncertaintyNanos)}
	}
	return v
}

// exitOfVerdict returns the error with which a command ends after a verdict.
func exitOfVerdict(name string, v *checker.Result) error {
	switch {
	case v.Verdict == checker.Violation:
		return exitWith(statusViolation, "%s: %s is violated", name, v.Property)
	case v.Verdict == checker.InternalError:
		return exitWith(statusTool, "%s: the judges disagree", name)
	case v.Verdict == checker.Unknown:
		return exitWith(statusUndecided, "%s: %s", name, v.Evidence[0])
	case v.Verdict == checker.Invalid:
		return exitWith(statusUsage, "%s: %s", name, v.Evidence[0])
	}
	return nil
}

// print writes a verdict at once: the next file may take long. tool.run reports a write error.
func (c *checkCmd) print(t *tool, name string, v *checker.Result) {
	if c.JSON {
		t.encode(struct {
			File string `json:"file"`
			*checker.Result
		}{name, v})
	} else {
		var format []string
		if c.From == "jepsen" {
			format = []string{"--from", c.From}
		}
		printVerdict(t.out, name, v, format...)
	}
	t.out.Flush()
}

// printVerdict prints the verdict on a file, or on a live run that has none.
func printVerdict(w io.Writer, name string, v *checker.Result, format ...string) {
	fmt.Fprintf(w, "%s: %v; %d operations, %d grants\n", cmp.Or(name, "live"), v.Verdict, v.Ops, v.Grants)
	for _, f := range v.Violations {
		where, count := "key "+f.Key, "once, at"
		if f.Key == "" {
			where = "other keys"
		}
		if f.Count > 1 {
			count = fmt.Sprintf("%d times, first at", f.Count)
		}
		fmt.Fprintf(w, "  %s on %s %s %v\n", f.Property, where, count, time.Duration(f.At))
		printFacts(w, f.Evidence)
	}
	if v.Verdict != checker.Violation {
		printFacts(w, v.Evidence)
	}
	if v.Verdict != checker.Pass && name != "" {
		fmt.Fprintf(w, "%s\n", report.Command(append([]string{"check", name}, format...)...))
	}
}

func printFacts(w io.Writer, facts []string) {
	for _, f := range facts {
		fmt.Fprintf(w, "    %s\n", f)
	}
}
