// Package guest connects a lock client written in Go to the simulator. The client must accept a dial function, and
// compile for GOOS=wasip1. It needs no other change: its goroutines, timers and random numbers become deterministic.
//
// Write a main package that calls [Main], as in the example, and pass it to ticketsim:
//
//	ticketsim sweep --client ./that/package
//
// Every simulated client process starts from a snapshot that is taken when Main is called. Do expensive preparation
// before that, but draw random identities only afterwards, or all processes will share them.
//
// A guest has no files and no real network. What it writes to stdout or stderr is its log, which traces show.
package guest

import (
	"context"
	"encoding/json"
	"runtime"
	"slices"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/leak"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// A Client maps the calls of the simulated workload to the API of the client under test. Each call runs on its own
// goroutine. Map an error that does not tell whether the request was sent to [trace.Failed]. With
// [trace.Traits.Cancel], the context of an acquire or a release may be done before the call, or be cancelled long after
// it has returned.
type Client struct {
	// Acquire requests a lock, and returns Granted, TimedOut, Busy, NotSent or Indeterminate. The Grant matters only
	// with Granted. ctx is cancelled or has a deadline only if the client's traits allow that.
	Acquire func(ctx context.Context, key string, wait, lease time.Duration) (Grant, trace.Outcome)
	// Close shuts the client down. It is required with [trace.Traits.Shutdown], and may be called more than once.
	Close func()
	// CheckLeaks makes it a failure if a connection, goroutine or timer is left after Close, or if sockets or
	// goroutines pile up before that. It does not find leaks of memory.
	//
	// The callers rest now and then for longer than any timeout, wait or lease, and the goroutines of the idle client
	// are counted. It may need any number, and may grow once by any number. It may also keep 2 for each concurrent
	// call, key, address and unreleased grant. Further growth by 6 is a leak. So are sockets that stay open for 10 s
	// after their connections have ended, if there are more than 8, plus one for each address and concurrent call.
	CheckLeaks bool
}

// A Grant is an acquired lock.
type Grant struct {
	Token uint64 // fencing token
	// Lease is the length of the lease according to the client, which is held to that. It is zero if the client does
	// not say.
	Lease time.Duration
	// ValidUntil is the end of the lease according to the client, which is held to that. It is zero if the client does
	// not say.
	ValidUntil time.Time
	// Release frees the lock, and returns Released, NotFound, NotSent or Indeterminate.
	Release func(ctx context.Context) trace.Outcome
}

// Explain gives the cause that the client's API names for the outcome of a call, and the client is held to that. ctx is
// the context of [Client.Acquire] or [Grant.Release], which must not have returned, or is derived from it.
func Explain(ctx context.Context, cause trace.Cause) {
	if said, ok := ctx.Value(causeKey{}).(*trace.Cause); ok {
		*said = cause
	}
}

// causeKey is the key under which the context of a call has the place for its cause.
type causeKey struct{}

// Env is the environment of one client process. Its methods may be called from any goroutine.
type Env struct {
	Addrs  []string // the addresses of the nodes, as host:port
	Secret string
	// OwnerBase is for clients that count their owners. Those above it are unique in the run and easy to read.
	OwnerBase uint64
	// Tuning holds the demux.Options that the scenario drew, as JSON. Only this module's client gets them.
	Tuning []byte

	// A guest has one thread, and this package is never preempted, so its state needs no locks.
	conns    map[trace.ConnID]*conn // connections that the network has not ended
	lastConn trace.ConnID
	unclosed []*conn // those that are being dialed, and those that Dial has returned and that have not been closed
	blocked  int     // goroutines that wait for the network
	paused   int     // goroutines that sleep in Yield, or because they were preempted

	resumed time.Time       // see Resumed
	origin  time.Time       // the start of the process, from which the deadlines of inputs count
	dialed  map[string]bool // every address that the client has dialed
	sockets leak.Sockets
}

// Main serves the simulator and never returns. It calls start once in each client process. start may dial and block;
// calls wait for it. If it returns an error, the client cannot be tested.
//
// traits describe the client alone. The simulator adds the delays that it causes by preemption and in [Env.Yield].
//
// Outside the simulator, Main panics.
func Main(traits trace.Traits, start func(*Env) (*Client, error)) {
	sendJSON(abi.KindHello, abi.Hello{Version: abi.Version, Traits: traits})
	parseSetup([]byte("{}")) // fills the caches of package json before the snapshot
	awaitIdle()

	setup := parseSetup(receive())
	seedRuntime(setup.Seed)
	p := newProcess(&setup)
	allowPreemption(p.env)
	go p.start(start, traits)
	for {
		p.check(awaitIdle())
		p.handle(receiveInput())
	}
}

// Yield marks a point at which a real machine could preempt the calling goroutine. The simulator decides whether it
// continues, lets other goroutines go first, or sleeps for up to 64ms. Dials, reads, writes and closes call Yield.
// The client need not: the fault client.switch preempts it in its own code.
func (e *Env) Yield() { e.pause(time.Duration(hostPause())) }

// Resumed returns when a goroutine last woke from the sleep that a preemption had forced on it, or the zero time. A
// check inside the guest must not blame the client for being late until then.
func (e *Env) Resumed() time.Time { return e.resumed }

// pause sleeps for the given time or, if that is negative, yields so many times.
func (e *Env) pause(pause time.Duration) {
	switch {
	case pause > 0:
		e.paused++
		time.Sleep(pause)
		e.paused--
	case pause < 0:
		for range -pause {
			runtime.Gosched()
		}
	}
}

// Choose draws a value in [0, n), for example to vary the client's options. n must be positive. The draw is recorded in
// replay files as "guest." + name, which must not contain spaces. Shrinking moves it towards 0.
func (e *Env) Choose(name string, n int) int {
	if n < 1 {
		panic("guest: Choose called with n < 1")
	}
	return int(hostChoose(name, int32(n)))
}

// Fail reports that a check inside the guest has failed. It uses the Property, Site and Notes of f. The run
// continues, and keeps the first report for each Property and Site. To a violation of close-leak, Fail adds a note on
// each connection that is left.
func (e *Env) Fail(f *trace.Failure) {
	report := *f
	if f.Property == adapter.PropertyCloseLeak {
		report.Notes = slices.Concat(f.Notes, e.describeUnclosed())
	}
	sendJSON(abi.KindFinding, &report)
}

// uptime returns the time since the process has started.
func (e *Env) uptime() trace.Time { return time.Since(e.origin) }

func parseSetup(data []byte) (s abi.Setup) {
	if err := json.Unmarshal(data, &s); err != nil {
		panic(err)
	}
	return s
}

func sendJSON(kind abi.Kind, v any) {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	send(kind, data)
}
