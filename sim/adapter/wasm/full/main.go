// Command full is the guest that runs this module's whole client, with its goroutines, contexts and timers:
//
//	ticketsim sweep --client full
//
// Each call of the workload goes through Acquire or Do, of the client or of a Retry. The client logs to stderr, at the
// level Debug.
//
// The simulator checks it from the outside like any other client. The guest adds what is visible only inside:
//
//   - Each public option reaches the core, and the client calls its Logger and its Trace.
//   - The I/O loop keeps the contract of demux.Core.
//   - Callers get what the core decided, and concurrent releases of a grant agree.
//   - An error matches one outcome, whatever the cause of its context matches.
//   - Do ends as its function does, and releases the lock first, unless the function has done that.
//   - Each attempt requests its caller's lease and remaining wait, both rounded up to whole seconds.
//   - Retry uses up its tries or its wait before it gives up, and goes beyond neither.
//   - Close waits for the function of a Do, and says so if that takes too long.
//   - A release ignores a context that is done before the call.
//   - With TLS, the client accepts a node's certificate if and only if it is valid for that node.
//   - Nothing piles up during a run, and nothing is left after Close.
//   - Close returns an error if and only if it has given up a release, as far as the inputs and results of the core
//     show that.
//   - No log or error contains the secret.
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

// traits describe the I/O loop, and package wasm adds the limits of the core and the pause of a Retry.
var traits = trace.Traits{
	Slack:    250 * time.Millisecond, // after a failed write, the loop keeps reading for 250 ms
	Shutdown: true,
}

const (
	// Only tlsShare of tlsOutOf processes have TLS, which is slow.
	tlsShare, tlsOutOf = 6, 128
	// Only one process in this many has its log searched for the secret.
	logOneIn = 4
)

func main() {
	// Do once, before the snapshot, what would otherwise slow down every run.
	authority()
	json.Unmarshal([]byte("{}"), new(demux.Options))

	guest.Main(traits, start)
}

// A process is one client and the checks around it.
type process struct {
	env     *guest.Env
	client  *client.Client
	monitor *monitor
	open    context.Context // ends when the client has been closed
	closed  context.CancelFunc

	secretUnique bool // the secret cannot appear by chance, or as part of a key or an address
	releases     int  // how many releases the client has begun
	records      int  // how many it has logged
	tries        int  // of each Retry

	// bodies has the grants whose function of Do has begun, and has not been told by the workload to return.
	bodies []*grant

	closeGrace  time.Duration // of the client
	closeCalled time.Time     // when Close was first called
	closes      closeCall     // how often Close was called
}

func start(env *guest.Env) (*guest.Client, error) {
	var tuning demux.Options
	if err := json.Unmarshal(env.Tuning, &tuning); err != nil {
		return nil, fmt.Errorf("this guest runs only as the client named full: %w", err)
	}
	m := newMonitor(env)

	p := &process{env: env, monitor: m}
	p.open, p.closed = context.WithCancel(context.Background())
	p.secretUnique = len(env.Secret) > 4 && !strings.Contains(strings.Join(env.Addrs, " "), env.Secret)
	p.tries, _ = abi.FullRetries(&tuning)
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

// A closeCall numbers the calls of Close, from 1.
type closeCall int

// String is a note for a report.
func (n closeCall) String() string { return fmt.Sprintf("that is call %d of Close", int(n)) }

// close closes the client while another goroutine uses it, and checks that it is empty afterwards.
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
		p.client.Close(impatient) // may give up
		cancel()
	}

	// The simulator may close the client twice at once, and so may the code above.
	p.closes++
	which := p.closes
	switch err := p.client.Close(ctx); {
	case err != nil && !errors.Is(err, client.ErrUnreleased):
		fail(p.env, adapter.PropertyCloseLeak, "Close fails", which, err)
	case err == nil && p.monitor.debts.unpaid():
		fail(p.env, adapter.PropertyReports, "Close does not say that a release was left undone", which)
	case err != nil && !p.monitor.debts.unpaid():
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

// isBodyRunning reports whether the function of a Do is running with a lock that is still to be released. That is not
// so if a faulty node has given the same grant to another caller, who has released it.
func (p *process) isBodyRunning() bool {
	return slices.ContainsFunc(p.bodies, func(g *grant) bool { return p.monitor.granted[g.id()] })
}

// outcomeOf returns the outcome of a call that was neither granted nor released.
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

// errorOutcomes has the outcome for which each error of package client stands.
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

// fail reports a violation of property. Only the details may vary with the seed.
func fail(env *guest.Env, property, problem string, details ...any) {
	notes := []string{problem}
	for _, d := range details {
		notes = append(notes, fmt.Sprintf("%+v", d))
	}
	env.Fail(&trace.Failure{Property: property, Site: strconv.Quote(problem), Notes: notes})
}
