package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"ticketing/checker"
	"ticketing/client"
	"ticketing/cmd/internal/live"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/output"
)

// liveCmd runs a workload against a real service and checks the recorded history for linearizability.
type liveCmd struct {
	Addr          []string      `required:"" placeholder:"HOST:PORT" help:"Node addresses, as used in leader hints."`
	SecretFile    string        `help:"File whose first line is the secret (default: TICKETSIM_SECRET, or empty)."`
	For           time.Duration `default:"10s" help:"Duration of the workload."`
	Proxy         bool          `help:"Inject network faults: delays, splits, resets, half-open connections."`
	Out           string        `placeholder:"FILE" help:"Write the history to this new file."`
	TLS           bool          `name:"tls" help:"Use TLS."`
	CA            string        `name:"ca" placeholder:"FILE" help:"Use TLS and trust only these certificates."`
	Callers       int           `default:"16" help:"Concurrent callers, spread over two clients."`
	Keys          int           `default:"4" help:"Number of keys to contend for."`
	Ops           int           `default:"1,000,000" help:"Stop after this many operations; all are kept in memory."`
	Seed          uint64        `help:"Seed for the workload and the faults."`
	DriftPPM      uint32        `name:"drift-ppm" default:"1000" help:"The service's maximum clock drift, in ppm."`
	CheckTimeouts bool          `help:"Report a violation if an acquire times out while its lock is free."`
	JSON          bool          `name:"json" help:"Print one JSON object."`
}

// fileMax limits the size of a secret or certificate file, in bytes.
const fileMax = 1 << 20

// Run records a history and checks it. If interrupted, it checks what it has recorded so far.
func (c *liveCmd) Run(t *tool) error {
	if err := c.checkFlags(); err != nil {
		return err
	}
	o, err := c.clientOptions(t.stderr)
	if err != nil {
		return err
	}
	inputs := []string{c.SecretFile, c.CA}
	if err := t.checkOutputs(inputs, outputFlag{flag: "--out", name: c.Out, isNew: true}); err != nil {
		return err
	}

	if c.Out != "" { // fail now rather than after hours of recording
		if err := output.Reserve(c.Out); err != nil {
			return outError(err)
		}
	}

	r, err := c.record(t, o)
	if r == nil {
		return errors.Join(err, outError(output.Remove(c.Out)))
	}

	r.History.Header = model.Header{DriftPPM: c.DriftPPM, CheckTimeouts: c.CheckTimeouts}
	var saveErr error
	if c.Out != "" {
		saveErr = outError(output.Write(c.Out, func(w io.Writer) error { return history.WriteText(w, r.History) }))
	}
	err = errors.Join(c.check(t, r, err), saveErr)
	if cause := context.Cause(t.ctx); !errors.Is(err, cause) {
		err = errors.Join(err, cause)
	}
	return err
}

// record calls live.Run, displays its progress, and attaches an exit status to any error.
func (c *liveCmd) record(t *tool, o client.Options) (*live.Result, error) {
	var p *progress
	show := func(ops, grants int) {
		if p == nil { // start the countdown only once the workload is running
			p = t.begin(work{unit: "operations", limit: c.For})
		}
		p.update(uint64(ops), uint64(c.Ops), fmt.Sprintf("%d grants", grants))
	}
	r, err := live.Run(t.ctx, live.Options{
		Client: o, Proxy: c.Proxy,
		Duration: c.For, OpsMax: c.Ops, Callers: c.Callers, Keys: c.Keys, Seed: c.Seed,
		Progress: show,
	})
	if p != nil {
		p.end()
	}

	switch {
	case errors.Is(err, live.ErrStuck):
		return r, exit.With(exit.Violation, "live: %v", err)
	case errors.Is(err, live.ErrUnreachable):
		return r, exit.With(exit.Unknown, "%v", err)
	case errors.Is(err, live.ErrSecret):
		return r, exit.With(exit.Unknown, "%v: check --secret-file or TICKETSIM_SECRET", err)
	}
	return r, err
}

// checkFlags rejects numbers that are out of range and addresses that do not resolve.
func (c *liveCmd) checkFlags() error {
	if err := cmp.Or(
		checkRange("--callers", c.Callers, 1, 1024),
		checkRange("--keys", c.Keys, 1, 1024),
		checkRange("--ops", c.Ops, 1, 10_000_000),
		checkRange("--drift-ppm", int(c.DriftPPM), 0, history.DriftPPMMax),
	); err != nil {
		return err
	}
	if c.For <= 0 || c.For > 24*time.Hour {
		return fmt.Errorf("--for: %v must be positive and at most 24h", c.For)
	}
	for _, a := range c.Addr {
		// The client would treat a mistyped address as a node that is down, and retry for the whole run.
		if _, err := net.ResolveTCPAddr("tcp", a); err != nil {
			return fmt.Errorf("--addr: %q: %w", a, err)
		}
	}
	return nil
}

// clientOptions builds the client configuration from the flags and the environment.
func (c *liveCmd) clientOptions(log io.Writer) (client.Options, error) {
	// Show the client's warnings: they report service or authentication problems that explain a lack of grants.
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	o := client.Options{Addrs: c.Addr, Logger: logger}

	o.Secret = os.Getenv("TICKETSIM_SECRET")
	if c.SecretFile != "" {
		text, err := readFile(c.SecretFile, fileMax)
		if err != nil {
			return o, fmt.Errorf("--secret-file: %w", err)
		}
		line, _, _ := strings.Cut(string(text), "\n")
		if len(line) == fileMax {
			return o, errors.New("--secret-file: the first line is too long")
		}
		o.Secret = strings.TrimSuffix(line, "\r")
	}

	if c.TLS || c.CA != "" {
		o.TLS = &tls.Config{}
	}
	if c.CA != "" {
		text, err := readFile(c.CA, fileMax)
		if err != nil {
			return o, fmt.Errorf("--ca: %w", err)
		}
		o.TLS.RootCAs = x509.NewCertPool()
		if !o.TLS.RootCAs.AppendCertsFromPEM(text) {
			return o, fmt.Errorf("--ca: no certificate in %s", c.CA)
		}
	}
	return o, nil
}

// check checks the recorded history and prints a verdict. Even with a linearizable history, the run does not pass if
// the service stopped responding or runErr is non-nil. The returned error lists all the problems found.
func (c *liveCmd) check(t *tool, r *live.Result, runErr error) error {
	h := r.History
	p := t.begin(work{activity: "checking the history"})
	v := fileResult{File: c.Out, Result: checkHistory(checker.New(), h)}
	p.end()
	if v.Verdict == checker.Invalid {
		err := exit.With(exit.Internal, "live: the recorded history is malformed: %s", v.Evidence[0])
		return errors.Join(err, runErr)
	}

	err := historyError("live", &v.Result)
	if v.Grants == 0 {
		err = fmt.Errorf("%w; the last acquire: %v", err, r.AcquireErr)
	}
	if r.Outage != nil {
		runErr = errors.Join(runErr, exit.With(exit.Unknown, "live: %s", describeOutage(r.Outage)))
	}
	if s, why := exit.Of(runErr); s != exit.Passed {
		v.Evidence = append(v.Evidence, strings.TrimPrefix(why, "live: "))
		ofHistory := v.Verdict
		if s == exit.Violation {
			v.Verdict = checker.Violation
		} else if v.Verdict == checker.Pass {
			v.Verdict = checker.Unknown
		}
		if v.Verdict != ofHistory && !c.JSON {
			v.File = "" // checking the file would not reproduce the verdict
		}
	}
	c.print(t, &v, h)
	return errors.Join(err, runErr)
}

// describeOutage returns a message saying when the service last replied. It gives both elapsed and wall-clock time, so
// that users can find that moment in the history and in the service's logs.
func describeOutage(o *live.Outage) string {
	if o.LastReply.IsZero() {
		return fmt.Sprintf("the service stopped answering before its first reply; the last error: %v", o.Err)
	}
	when := fmt.Sprintf("%.3f s into the run, at %s", o.After.Seconds(), o.LastReply.Format(time.RFC3339))
	return fmt.Sprintf("the service stopped answering: its last reply came %s; the last error: %v", when, o.Err)
}

// print prints the verdict and the number of operations by outcome.
func (c *liveCmd) print(t *tool, v *fileResult, h *model.History) {
	outcomes := map[string]int{}
	for i := range h.Ops {
		outcomes[h.Ops[i].Outcome.String()]++
	}
	if c.JSON {
		t.encode(struct {
			*fileResult
			Outcomes map[string]int `json:"outcomes"`
		}{v, outcomes})
	} else {
		printVerdict(t.out, v)
		var list []string
		for _, name := range slices.Sorted(maps.Keys(outcomes)) {
			list = append(list, fmt.Sprintf("%d %s", outcomes[name], name))
		}
		fmt.Fprint(t.out, display.Wrap("    "+strings.Join(list, ", "), 4))
	}
}
