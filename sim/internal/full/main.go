// Command full is the guest that runs this module's whole client, with its goroutines, contexts and timers:
//
//	ticketsim sweep --client full
//
// Each workload call goes through Acquire or Do, either directly or via a Retry. The guest also draws the number of
// tries, the cause of a context, how a Do callback ends, the deadline of Close, when the Trace hook panics, and when
// Stats is called. It also ends contexts where the workload seldom does: in a Retry's pause, in a Do callback, and
// during Close. Most processes log to stderr at Debug level.
//
// The simulator checks the client's external behavior as it does for any other client, and sees each attempt of a Retry
// as a call of its own. This guest checks what the API's doc comments promise beyond that:
//
//	options.go    every public option reaches the core
//	monitor.go    the I/O loop honors the demux.Core contract, and passes bytes on unchanged in both directions
//	transport.go  the client needs only what Options.Dial asks for, and leaves a pending write's bytes alone
//	acquire.go    callers receive the core's results, and invalid arguments are refused
//	durations.go  each attempt requests its caller's lease and remaining wait, rounded up to whole seconds
//	retry.go      Retry keeps to its tries, pauses and budget, and uses them up before it gives up
//	grant.go      Do releases its lock and ends as its callback did; all releases of a grant return its one reply
//	lease.go      Do stops its callback before the lease ends, and reports an overrun or a possibly lost lock
//	errors.go     an error matches one outcome, its reason, and the error and cause of its context
//	trace.go      the Trace hook sees each request begin and end
//	stats.go      Stats returns a consistent snapshot
//	close.go      Close ends on time, returns the core's result and leaves nothing behind
//	shutdown.go   Close waits for locks, releases and a moving queue for as long as it may, and no longer
//	locks.go      Close reports every lock that it leaves held and no other, even after twins
//	tls.go        the client accepts a node's certificate if and only if it is valid for that node
//
// In addition, no resources may accumulate during a run, and no log record, error or printed Options may contain the
// secret.
//
// # What is left out
//
// The tests of package client cover the following instead:
//
//   - New's rejection of invalid options, and the wording of messages. Neither depends on what happens in a run.
//   - The default dialer and its name lookups, because a guest has no real network.
//   - A Trace hook that panics during an acquire. The caller then gets no Grant, so the workload could not make its
//     further releases of the lock.
//   - The distribution of a Retry's jitter. Only its bounds are checked here.
//   - Calls to the client from within a Do callback, other than Release. Concurrent callers have the same effect.
//   - That Close returns before its deadline. The simulator fires timers late, so we check only that the core's timer
//     leaves a third of CloseGrace.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// traits contains only what package guest needs. The simulator uses the core's traits, which depend on the run.
var traits = trace.Traits{Shutdown: true}

const (
	// TLS is slow, so only tlsShare out of every tlsOutOf processes use it; see drawTLS.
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
	core    demux.Options // the core's options, with defaults applied

	accepting context.Context // cancelled once the shutdown has reached the core
	open      context.Context // cancelled by closed, once the shutdown is complete
	closed    context.CancelFunc

	traced       bool      // the client has a Trace hook
	logged       bool      // the client has a Logger
	yieldedUntil time.Time // when a goroutine last woke up from a sleep in yield

	secretUnique bool // the secret cannot appear by chance, or as part of a key or an address
	records      int  // number of records the client logged

	// bodies lists the grants whose Do callback is running and has not yet been told to return.
	bodies []*grant

	closeWait   time.Duration // how long the shutdown may wait
	closeCalled time.Time     // when Close was first called
	closes      closeCall     // number of calls to Close
}

func start(env *guest.Env) (*guest.Client, error) {
	var tuning demux.Options
	if err := json.Unmarshal(env.Tuning, &tuning); err != nil {
		return nil, fmt.Errorf("this guest must be run with --client full: %w", err)
	}
	p := &process{env: env}
	m := newMonitor(env, &p.core)
	p.monitor = m
	p.open, p.closed = context.WithCancel(context.Background())
	p.secretUnique = len(env.Secret) > 4 && !strings.Contains(strings.Join(env.Addrs, " "), env.Secret)
	p.accepting, m.shutdown.onBegin = context.WithCancel(context.Background())
	t := &transport{env: env, monitor: m, kernel: !p.oneIn("wrong-counts", 2)}
	o := publicOptions(&tuning)
	o.Addrs, o.Secret, o.Dial = env.Addrs, env.Secret, t.dial
	if p.traced = !p.oneIn("no-trace", 8); p.traced {
		o.Trace = p.traceRequest
	}
	if p.drawTLS() {
		t.tls, o.TLS = newTLSNodes(env)
		m.pieceMax = tlsRecordMax
	}
	var log io.Writer = os.Stderr
	if p.oneIn("log", logOneIn) {
		log = io.MultiWriter(p, log)
		fmt.Fprintf(p, "%v %#v %v", o, &o, o.String())
	}
	if p.logged = !p.oneIn("no-logger", 16); p.logged {
		o.Logger = slog.New(&logHandler{out: log, records: &p.records})
	}
	tune := func(core *demux.Options) {
		setPrivateOptions(core, &tuning)
		checkOptions(env, core, tuning)
		p.core, _ = core.WithDefaults()
	}
	clienttest.Hooks{Tune: tune, Step: m.step, Pause: p.yield}.Set(&o)

	var err error
	p.client, err = client.New(o)
	return &guest.Client{Acquire: p.acquire, Close: p.close, CheckLeaks: true}, err
}

// drawTLS decides whether the process uses TLS. An address with a zone is the hardest to turn into a server name, and
// so rare that it would otherwise meet TLS in only one of several hundred runs.
func (p *process) drawTLS() bool {
	share := tlsShare
	if strings.Contains(p.env.Addrs[0], "%") {
		share = tlsOutOf / 4
	}
	return p.env.Choose("tls", tlsOutOf) >= tlsOutOf-share
}

func (p *process) oneIn(name string, n int) bool { return p.env.Choose(name, n) == n-1 }

// oneOf draws one of the options; repeating an option gives it more weight. Shrinking prefers the first.
func (p *process) oneOf[T any](name string, options ...T) T {
	return options[p.env.Choose(name, len(options))]
}

// Write checks a log record or an error message for the secret.
func (p *process) Write(text []byte) (int, error) {
	if p.secretUnique && bytes.Contains(text, []byte(p.env.Secret)) {
		redacted := strings.ReplaceAll(strings.TrimSpace(string(text)), p.env.Secret, "<secret>")
		fail(p.env, adapter.PropertyRedaction, "a log or an error contains the secret", redacted)
	}
	return len(text), nil
}
