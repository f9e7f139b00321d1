package main

import (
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
	"ticketing/client/clienttest"
	"ticketing/model"
	"ticketing/model/history"
)

// liveCmd makes callers use a running service, and judges the history that they saw.
type liveCmd struct {
	Addr           []string      `required:"" placeholder:"HOST:PORT" help:"The nodes, as they name each other."`
	CredentialFile string        `help:"Its first line is the credential; else TICKETSIM_CREDENTIAL."`
	TLS            bool          `name:"tls" help:"Connect by TLS."`
	CA             string        `name:"ca" placeholder:"FILE" help:"Connect by TLS. Trust only these certificates."`
	For            time.Duration `default:"10s" help:"How long callers go on."`
	Ops            int           `default:"1,000,000" help:"End after so many operations: they are kept in memory."`
	Callers        int           `default:"16" help:"Callers at a time, over two clients."`
	Keys           int           `default:"4" help:"Keys that they contend for."`
	Seed           uint64        `help:"Of the random choices of callers and faults."`
	DriftPPM       uint32        `name:"drift-ppm" default:"1000" help:"Bound of the drift of the service's clocks."`
	Proxy          bool          `help:"Put a faulty network between: delays, parts, resets, silence."`
	Out            string        `placeholder:"FILE" help:"Write the history to this new file."`
	JSON           bool          `name:"json" help:"Print one JSON object."`
}

// fileMax is how much is read of a file with a credential or certificates, in bytes.
const fileMax = 1 << 20

// liveFaults are those of --proxy. Seldom enough that most requests succeed.
var liveFaults = clienttest.Faults{DelayMax: 5 * time.Millisecond, Split: 200, Reset: 3, ShortWrite: 2, HalfOpen: 2}

func (c *liveCmd) Run(t *tool) error {
	o, err := c.clientOptions(t.stderr)
	if err != nil {
		return err
	}
	var out *os.File
	if c.Out != "" { // before hours are spent on the history
		if out, err = os.OpenFile(c.Out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
		defer out.Close()
	}
	r := &liveRun{seed: c.Seed, opsMax: c.Ops, began: time.Now()}
	for i := range c.Keys { // keys that no other run uses
		r.keys = append(r.keys, fmt.Sprintf("live-%x-%d", r.began.UnixNano(), i))
	}
	ctx, cancel := context.WithTimeout(t.ctx, c.For)
	defer cancel()
	r.progress = t.begin(work{unit: "operations", limit: c.For})
	err = r.run(ctx, o, c.Callers)
	if r.progress.end(); err != nil {
		if out != nil {
			os.Remove(c.Out)
		}
		return err
	}
	h := &model.History{Header: model.Header{DriftPPM: c.DriftPPM}, Keys: r.keys, Ops: r.ops}
	if out != nil {
		err = errors.Join(history.WriteText(out, h), out.Close())
	}
	return errors.Join(c.judge(t, h, r), err, context.Cause(t.ctx))
}

// clientOptions checks all flags.
func (c *liveCmd) clientOptions(log io.Writer) (client.Options, error) {
	// Warnings are about the service or the credential. They explain why nothing is granted.
	logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	o := client.Options{Addrs: c.Addr, MaxAcquires: c.Callers, MaxReleases: c.Callers, Logger: logger}
	for _, b := range []struct {
		flag            string
		value, min, max int
	}{
		{"callers", c.Callers, 1, 1024}, {"keys", c.Keys, 1, 1024}, {"ops", c.Ops, 1, 10_000_000},
		{"drift-ppm", int(c.DriftPPM), 0, history.DriftPPMMax},
	} {
		if b.value < b.min || b.value > b.max {
			return o, fmt.Errorf("--%s: %d is not in %d..%d", b.flag, b.value, b.min, b.max)
		}
	}
	if c.For <= 0 || c.For > 24*time.Hour {
		return o, fmt.Errorf("--for: %v is not above 0 and up to 24h", c.For)
	}
	for _, a := range c.Addr {
		// A node that cannot be dialled fails like one that is down: callers would go on to the end of their time.
		if _, err := net.ResolveTCPAddr("tcp", a); err != nil {
			return o, fmt.Errorf("--addr: %w", err)
		}
	}
	o.Credential = os.Getenv("TICKETSIM_CREDENTIAL")
	if c.CredentialFile != "" {
		text, err := readFile(c.CredentialFile, fileMax)
		if err != nil {
			return o, fmt.Errorf("--credential-file: %w", err)
		}
		line, _, _ := strings.Cut(string(text), "\n")
		o.Credential = strings.TrimSuffix(line, "\r")
	}
	if o.Credential == "" {
		return o, errors.New("no credential: set TICKETSIM_CREDENTIAL or --credential-file")
	}
	if c.TLS || c.CA != "" {
		o.TLS = &tls.Config{}
	}
	if c.CA != "" {
		text, err := readFile(c.CA, fileMax)
		if err != nil {
			return o, fmt.Errorf("--ca: %w", err)
		}
		if o.TLS.RootCAs = x509.NewCertPool(); !o.TLS.RootCAs.AppendCertsFromPEM(text) {
			return o, fmt.Errorf("--ca: no certificate in %s", c.CA)
		}
	}
	if c.Proxy {
		faults := liveFaults
		faults.Seed = c.Seed
		network := clienttest.NewNetwork(clienttest.DialTCP)
		network.SetFaults(faults)
		o.Dial = network.Dial
	}
	return o, nil
}

func (c *liveCmd) judge(t *tool, h *model.History, r *liveRun) error {
	p := t.begin(work{unit: "judging the history"})
	v := judgeHistory(checker.New(), h)
	p.end()
	if v.Verdict == checker.Invalid {
		return exitWith(statusTool, "live: the recorded history is wrong: %s", v.Evidence[0])
	}
	outcomes := map[string]int{}
	for i := range h.Ops {
		outcomes[h.Ops[i].Outcome.String()]++
	}
	if c.JSON {
		t.encode(struct {
			File string `json:"file"`
			*checker.Result
			Outcomes map[string]int `json:"outcomes"`
		}{c.Out, &v, outcomes})
	} else {
		printVerdict(t.out, c.Out, &v)
		var list []string
		for _, name := range slices.Sorted(maps.Keys(outcomes)) {
			list = append(list, fmt.Sprintf("%d %s", outcomes[name], name))
		}
		fmt.Fprintf(t.out, "    %s\n", strings.Join(list, ", "))
	}
	err := exitOfVerdict("live", &v)
	if v.Grants == 0 {
		err = fmt.Errorf("%w; the last acquire: %v", err, r.lastErr)
	}
	return err
}
