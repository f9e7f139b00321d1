// Command full is the guest that runs this module's whole client, with its goroutines, contexts and timers:
//
//	ticketsim sweep --client full
//
// Each workload call goes through Acquire or Do, either directly or via a Retry. The client logs to stderr at Debug
// level.
//
// The simulator checks the client's external behavior as it does for any other client. This guest also checks
// properties that are visible only from inside the process:
//
//   - Every public option reaches the core, and the client calls its Logger and Trace hooks.
//   - The I/O loop honors the demux.Core contract.
//   - Callers receive the core's results, and concurrent releases of a grant return the same result.
//   - Every error matches exactly one outcome, regardless of the context's cancellation cause.
//   - Do propagates its callback's error or panic. It releases the lock first, unless the callback already did.
//   - Each attempt requests its caller's lease and remaining wait, both rounded up to whole seconds.
//   - Retry exhausts its attempts or its wait before giving up, and exceeds neither.
//   - Close waits for running Do callbacks and returns an error if they take too long.
//   - A release proceeds even if its context is already done.
//   - With TLS, the client accepts a node's certificate if and only if it is valid for that node.
//   - No resources accumulate during a run or outlive Close.
//   - Close returns an error if and only if it abandoned a release; see releaseTracker.
//   - No log record or error contains the secret.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// traits describes the I/O loop only. Package wasm adds the core's limits and Retry's pause.
var traits = trace.Traits{
	Slack:    250 * time.Millisecond, // after a failed write, the loop keeps reading for 250 ms
	Shutdown: true,
}

const (
	// TLS is slow, so only tlsShare out of every tlsOutOf processes use it.
	tlsShare, tlsOutOf = 6, 128
	// On average, one in logOneIn processes has its log searched for the secret.
	logOneIn = 4
)

func main() {
	// Do expensive initialization once, before the snapshot, instead of in every run.
	authority()
	json.Unmarshal([]byte("{}"), new(demux.Options))

	guest.Main(traits, start)
}

// A process holds one client and the state needed to check it.
type process struct {
	env     *guest.Env
	client  *client.Client
	monitor *monitor
	open    context.Context // cancelled once the client is closed
	closed  context.CancelFunc

	secretUnique bool // the secret cannot appear by chance, or as part of a key or an address
	releases     int  // number of releases the client started
	records      int  // number of records the client logged
	maxAttempts  int  // maximum attempts per Retry

	// bodies lists the grants whose Do callback is running and has not yet been told to return.
	bodies []*grant

	closeGrace  time.Duration // the client's CloseGrace option
	closeCalled time.Time     // when Close was first called
	closes      closeCall     // number of calls to Close
}

func start(env *guest.Env) (*guest.Client, error) {
	var tuning demux.Options
	if err := json.Unmarshal(env.Tuning, &tuning); err != nil {
		return nil, fmt.Errorf("this guest must be run with --client full: %w", err)
	}
	m := newMonitor(env)

	p := &process{env: env, monitor: m}
	p.open, p.closed = context.WithCancel(context.Background())
	p.secretUnique = len(env.Secret) > 4 && !strings.Contains(strings.Join(env.Addrs, " "), env.Secret)
	p.maxAttempts, _ = abi.FullRetries(&tuning)
	t := &transport{env: env, monitor: m, kernel: !p.oneIn("wrong-counts", 2)}
	o := publicOptions(&tuning)
	o.Addrs, o.Secret, o.Dial, o.Trace = env.Addrs, env.Secret, t.dial, p.traceRequest
	if env.Choose("tls", tlsOutOf) >= tlsOutOf-tlsShare {
		t.tls, o.TLS = newTLSNodes(env)
		m.pieceMax = tlsRecordMax
	}
	var log io.Writer = os.Stderr
	if p.oneIn("log", logOneIn) {
		log = io.MultiWriter(p, log)
	}
	o.Logger = slog.New(&logHandler{out: log, records: &p.records})
	tune := func(core *demux.Options) {
		setPrivateOptions(core, &tuning)
		checkOptions(env, core, tuning)
		p.closeGrace = core.CloseGrace
	}
	clienttest.Hooks{Tune: tune, Step: m.step, Pause: env.Yield}.Set(&o)

	var err error
	p.client, err = client.New(o)
	return &guest.Client{Acquire: p.acquire, Close: p.close, CheckLeaks: true}, err
}

func (p *process) oneIn(name string, n int) bool { return p.env.Choose(name, n) == n-1 }

// A closeCall is the 1-based sequence number of a call to Close.
type closeCall int

// String formats n as a note for a failure report.
func (n closeCall) String() string { return fmt.Sprintf("in Close call %d", int(n)) }

// close closes the client, sometimes while another goroutine is using it, and checks that nothing is left afterward.
func (p *process) close() {
	defer p.closed()
	if p.closeCalled.IsZero() {
		p.closeCalled = time.Now()
	}
	ctx := context.Background()
	var others sync.WaitGroup
	defer others.Wait()
	if p.oneIn("busy-close", 2) {
		others.Go(func() {
			for range 8 {
				p.client.Stats()
			}
		})
		impatient, cancel := context.WithTimeout(ctx, time.Millisecond)
		p.closes++
		p.client.Close(impatient) // may time out
		cancel()
	}

	// Several calls to Close can overlap, so number them to identify each one in failure reports.
	p.closes++
	which := p.closes
	switch err := p.client.Close(ctx); {
	case err != nil && !errors.Is(err, client.ErrUnreleased):
		fail(p.env, adapter.PropertyCloseLeak, "Close fails", which, err)
	case err == nil && p.monitor.tracker.abandoned():
		fail(p.env, adapter.PropertyReports, "Close does not say that a release was left undone", which)
	case err != nil && !p.monitor.tracker.abandoned():
		fail(p.env, adapter.PropertyReports, "Close reports a release as undone, although none is", which, err)
	case p.isBodyRunning() && (err == nil || time.Since(p.closeCalled) < p.closeGrace):
		fail(p.env, adapter.PropertyReports, "Close neither waits for the function of a Do nor reports it", which, err)
	}
	p.monitor.closed(which)
	if p.monitor.opened && p.records == 0 {
		fail(p.env, adapter.PropertyReports, "Options.Logger gets no record of a connection")
	}
	if s := p.client.Stats(); s.Acquires+s.Releases+s.Orphans+s.Connections > 0 {
		fail(p.env, adapter.PropertyCloseLeak, "the client is not empty after Close", which, s)
	}
	_, _, err := p.client.Acquire(ctx, "key", client.AcquireOptions{Lease: time.Second})
	if !errors.Is(err, client.ErrClosed) {
		fail(p.env, adapter.PropertyCloseLeak, "an acquire after Close does not return ErrClosed", which, err)
	}
}

// isBodyRunning reports whether any Do callback is still running and holding its lock. A running callback does not
// always hold its lock: a faulty node may have given the same grant to another caller, who then released it.
func (p *process) isBodyRunning() bool {
	return slices.ContainsFunc(p.bodies, func(g *grant) bool { return p.monitor.granted[g.id()] })
}

// outcomeOf returns the outcome of an unsuccessful call. A nil error means the wait timed out.
func (p *process) outcomeOf(err error) trace.Outcome {
	if err == nil {
		return trace.TimedOut
	}
	p.Write([]byte(err.Error()))

	outcome, matches := trace.Indeterminate, 0
	for _, o := range errorOutcomes {
		if errors.Is(err, o.err) {
			outcome = o.outcome
			matches++
		}
	}
	if matches != 1 {
		fail(p.env, adapter.PropertyReports, "an error does not match exactly one outcome", err)
	}
	return outcome
}

// errorOutcomes maps the client's sentinel errors to outcomes.
var errorOutcomes = [...]struct {
	err     error
	outcome trace.Outcome
}{
	{client.ErrHeld, trace.TimedOut},
	{client.ErrBusy, trace.Busy},
	{client.ErrNotSent, trace.NotSent},
	{client.ErrIndeterminate, trace.Indeterminate},
}

// Write checks a log record or an error message for the secret.
func (p *process) Write(text []byte) (int, error) {
	if p.secretUnique && bytes.Contains(text, []byte(p.env.Secret)) {
		redacted := strings.ReplaceAll(strings.TrimSpace(string(text)), p.env.Secret, "<secret>")
		fail(p.env, adapter.PropertyRedaction, "a log or an error contains the secret", redacted)
	}
	return len(text), nil
}

// fail reports a violation of property. problem becomes part of the failure ID, so only details may vary with the seed.
func fail(env *guest.Env, property, problem string, details ...any) {
	notes := []string{problem}
	for _, d := range details {
		notes = append(notes, fmt.Sprintf("%+v", d))
	}
	env.Fail(&trace.Failure{Property: property, Site: strconv.Quote(problem), Notes: notes})
}
