// Package guest connects a lock client written in Go to the simulator. The client must accept a dial function and
// compile for GOOS=wasip1. No other changes are needed to make its goroutines, timers and random numbers deterministic.
//
// Write a main package that calls [Main], as in the example, and pass it to ticketsim:
//
//	ticketsim sweep --client ./that/package
//
// Every simulated client process starts from a snapshot taken when Main is called. Do expensive setup before calling
// Main, but generate random IDs afterward; otherwise all processes will share the same IDs.
//
// A guest has no file system or real network. Its stdout and stderr go to its log, which appears in traces.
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

// A Client maps the simulated workload's calls onto the API of the client under test. Each call runs in its own
// goroutine. If an error does not indicate whether the request was sent, map the error to [trace.Failed].
//
// If [trace.Traits.Cancel] is set, a call's context may be cancelled at any time, even before the call starts or long
// after it returns.
type Client struct {
	// Acquire requests a lock and returns Granted, TimedOut, Busy, NotSent or Indeterminate. The Grant is ignored
	// unless the outcome is Granted. ctx is cancelled or given a deadline only if the client's traits allow it. If the
	// wire cannot carry the key, wait or lease, Acquire must return NotSent or Failed. Valid waits and leases are whole
	// seconds; if the client's API takes fractions, pass them through [Env.Shorten].
	Acquire func(ctx context.Context, key string, wait, lease time.Duration) (Grant, trace.Outcome)
	// Close shuts down the client. It is required if [trace.Traits.Shutdown] is set and may be called more than once.
	Close func()
	// CheckLeaks fails the run if a connection, goroutine or timer outlives Close, or if sockets or goroutines
	// accumulate while the client is running. It does not detect memory leaks.
	//
	// The simulator occasionally leaves the client idle for longer than any timeout, wait or lease, and then counts its
	// goroutines. The first count is the baseline. The client may add 2 goroutines for each concurrent call, key,
	// address and unreleased grant. To allow for lazy initialization, the count may also jump once by any amount.
	// Beyond that, 6 or more extra goroutines are a leak.
	//
	// A socket is considered abandoned if it is still open 10 s after its connection ends. The client may have 8
	// abandoned sockets, plus one per address for each concurrent call. Any more count as a leak.
	CheckLeaks bool
}

// A Grant is an acquired lock.
type Grant struct {
	Token uint64 // fencing token
	// Lease is the lease duration reported by the client, or zero if it reports none. The simulator verifies this
	// value, rounded up to whole seconds.
	Lease time.Duration
	// ValidUntil is the lease expiration time reported by the client, or zero if it reports none. The lease must be
	// counted from before the request is written (rule terms), and no other caller may get the lock until it ends.
	ValidUntil time.Time
	// Release frees the lock and returns Released, NotFound, NotSent or Indeterminate.
	Release func(ctx context.Context) trace.Outcome
}

// Explain records the cause that the client gave for a call's outcome, so that the simulator can verify it. Explain
// must be called before [Client.Acquire] or [Grant.Release] returns. ctx must be that call's context or derived from
// it.
func Explain(ctx context.Context, cause trace.Cause) {
	if result, ok := ctx.Value(resultKey{}).(*adapter.Effect); ok {
		result.Cause = cause
	}
}

// EndAttempt tells the simulator that [Client.Acquire] runs a retry helper, and that the helper's latest attempt ended
// with the given outcome, which must be Busy or NotSent. Each attempt is then checked as a call of its own. Afterward,
// either call [BeginAttempt] or return Busy or NotSent. ctx must be the call's context or derived from it.
func EndAttempt(ctx context.Context, outcome trace.Outcome) {
	result := ctx.Value(resultKey{}).(*adapter.Effect)
	emit(&adapter.Effect{Kind: adapter.AttemptEnded, Op: result.Op, Outcome: outcome, Cause: result.Cause})
	result.Cause = trace.CauseNone
}

// BeginAttempt tells the simulator that a retry helper is trying again, with the given wait; see [EndAttempt]. One call
// may make up to [adapter.AttemptsMax] attempts.
func BeginAttempt(ctx context.Context, wait time.Duration) {
	result := ctx.Value(resultKey{}).(*adapter.Effect)
	emit(&adapter.Effect{Kind: adapter.AttemptBegan, Op: result.Op, Wait: uint32(wait.Milliseconds())})
}

// OpOf returns the ID of the call whose context is ctx or an ancestor of ctx, or 0. See [trace.Subject].
func OpOf(ctx context.Context) trace.OpID {
	if result, ok := ctx.Value(resultKey{}).(*adapter.Effect); ok {
		return result.Op
	}
	return 0
}

// resultKey is the context key for the *adapter.Effect that will report a call's result.
type resultKey struct{}

// Env is the environment of one client process. Its methods may be called from any goroutine.
type Env struct {
	Addrs  []string // node addresses, as host:port
	Secret string
	// OwnerBase is the starting point for clients that generate owner IDs from a counter. Counting up from it yields
	// IDs that are unique within the run and easy to read.
	OwnerBase uint64
	// Tuning holds the scenario's demux.Options as JSON. It is set only for this module's client.
	Tuning []byte

	// These fields need no locks, because a guest is single-threaded and this package is never preempted.
	conns    map[trace.ConnID]*conn // connections that the network has not ended
	lastConn trace.ConnID
	unclosed []*conn // connections being dialed, or returned by Dial and not yet closed
	blocked  int     // number of goroutines waiting for the network
	paused   int     // number of goroutines sleeping in Yield, in a blocked Close or after a preemption

	resumed time.Time       // see Resumed
	origin  time.Time       // process start time; input deadlines are relative to it
	dialed  map[string]bool // every address that the client has dialed
	sockets leak.Sockets
	wire    trace.Wire // from the client's traits
}

// Main hands control to the simulator and never returns. Each client process calls start once to create its client. The
// start function may dial and block; the workload waits for it. If start returns an error, the client cannot be tested.
//
// The traits should describe only the client itself. They need not allow for delays caused by preemption or
// [Env.Yield], because the simulator accounts for those.
//
// Outside the simulator, Main panics.
func Main(traits trace.Traits, start func(*Env) (*Client, error)) {
	sendJSON(abi.KindHello, abi.Hello{Version: abi.Version, Traits: traits})
	parseSetup([]byte("{}")) // warm up encoding/json's caches before the snapshot
	awaitIdle()

	setup := parseSetup(receive())
	seedRuntime(setup.Seed)
	p := newProcess(&setup)
	p.env.wire = traits.Wire
	allowPreemption(p.env)
	go p.start(start, traits)
	for {
		p.check(awaitIdle())
		p.handle(receiveInput())
	}
}

// Yield marks a point where a real machine could preempt the calling goroutine. The simulator decides whether the
// goroutine continues, lets others run first, or sleeps for up to 64 ms.
//
// Clients do not need to call Yield. Every dial, read, write and close already calls it, and the "client.switch" fault
// preempts client code automatically.
func (e *Env) Yield() { e.pause(time.Duration(hostPause())) }

// Resumed returns the last time a preempted goroutine woke up, or the zero time if none has. Timing checks inside the
// guest should use it to avoid blaming the client for a delay that the simulator caused.
func (e *Env) Resumed() time.Time { return e.resumed }

// pause sleeps for the given duration. A negative value -n means yield n times instead.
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

// Choose returns a random value in [0, n), for example to vary the client's options. n must be positive, and name must
// not contain spaces. The draw is recorded in replay files as "guest." + name. Shrinking moves the value toward 0.
func (e *Env) Choose(name string, n int) int {
	if n < 1 {
		panic("guest: Choose called with n < 1")
	}
	return int(hostChoose(name, int32(n)))
}

// Fail reports that a check inside the guest failed. It uses the failure's Property, Site, Notes and About fields, and
// Omission, which adds the goroutines' stacks to the report. The run continues, and later reports with the same
// Property and Site are ignored. For a "close-leak" violation, Fail adds notes describing the unclosed connections.
//
// Property may name a check of your own. The failure's ID contains the [trace.Slug] of Property and of Site.
func (e *Env) Fail(f *trace.Failure) {
	report := *f
	if f.Property == adapter.PropertyCloseLeak {
		report.Notes = slices.Concat(f.Notes, e.describeUnclosed())
	}
	sendJSON(abi.KindFinding, &report)
}

// uptime returns the time since the process started.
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
