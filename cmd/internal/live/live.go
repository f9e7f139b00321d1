// Package live runs a workload against a real Ticketing service in real time and records the history. Call [Run], then
// check the history with package ticketing/checker.
//
// The workload uses two instances of our client. Concurrent callers contend for a few locks. A caller usually holds a
// lock briefly and releases it, but sometimes abandons the lock or cancels a call. Runs cannot be replayed.
//
// # Recovery check
//
// A linearizability checker cannot detect a client or service that simply stops working, because the history stays
// linearizable. After the workload, Run therefore stops injecting faults and tests each client that was used. The
// client must finish all outstanding calls and must acquire and release an unused key twice. If the service is at
// capacity, a "busy" reply is also accepted. These extra calls are not recorded in the history.
//
// To distinguish a stuck client from a failed service, Run also probes the service with a fresh client every second. If
// a probe gets no reply, Run reports an [Outage]. If the probes succeed but a client does not recover in time, Run
// returns [ErrStuck]. The time limit allows for the client's timeouts and backoff.
//
// A probe tries to acquire an unused key, and succeeds only if it gets the lock or a "busy" reply. It is not enough for
// a node to accept the connection, redirect the client or reply "no_leader". A "timed-out" result is also a failure,
// because a healthy service would grant a lock that nobody holds.
//
// Each probe waits up to 3 seconds, plus 2 seconds per node in case some nodes are frozen. Once the context is done,
// Run waits at most 2.5 seconds. It then abandons any calls still in progress.
//
// This check has limitations:
//
//   - An outage is not reported if the service comes back before the probe times out, even if the outage was long.
//   - An election that outlasts the probe is reported as an outage.
package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/model"
)

// Options configures a run. Client.Addrs is required, and Duration, OpsMax, Callers and Keys must be positive.
type Options struct {
	// Client holds the client options. Run overrides MaxAcquires, ConnectTimeout and CloseGrace.
	Client client.Options
	// Proxy injects network faults between the clients and the service: delays, splits, resets, half-open connections.
	Proxy bool

	Duration time.Duration // maximum duration of the workload
	OpsMax   int           // stop after this many operations; calls in progress are still recorded
	Callers  int           // number of concurrent callers
	Keys     int           // number of keys the callers contend for
	Seed     uint64        // seeds the workload and the faults

	// Progress, if not nil, is called with the running totals when the workload starts and after each operation. It is
	// never called concurrently and must not block.
	Progress func(ops, grants int)

	replyTimeout time.Duration // timeout for each probe after the workload; overridden only in tests
}

// A Result holds the history of a run and the state of the service afterward.
type Result struct {
	// History contains the workload's operations, with times relative to the start of the run. The caller must fill in
	// its Header.
	History *model.History
	// AcquireErr is the most recent acquire error, or nil. It helps diagnose a run in which nothing was granted.
	AcquireErr error
	// Outage is set if the service was unresponsive at the end of the run. In that case the run does not pass, even if
	// History is linearizable.
	Outage *Outage
}

// An Outage describes a service that has stopped replying.
type Outage struct {
	LastReply time.Time     // return time of the last answered call; zero if no call was answered
	After     time.Duration // LastReply relative to the start of the run, as in the history
	Err       error         // why the last probe failed; never nil
}

// Errors returned by [Run] if the service is unusable at startup.
var (
	// ErrUnreachable means that no request can be sent to any node.
	ErrUnreachable = errors.New("cannot reach the service")
	// ErrSecret means that the service rejected the secret.
	ErrSecret = errors.New("the service rejects the secret")
)

// ErrStuck means that a client failed to recover after fault injection stopped.
var ErrStuck = errors.New("a client did not recover")

// closeTimeout limits the wait for the clients to close and their outstanding calls to return.
const closeTimeout = 30 * time.Second

// closeGrace is short so that an interrupted run exits quickly. Unreleased grants expire on their own.
const closeGrace = 100 * time.Millisecond

// Run runs the workload and returns its history. If ctx ends during the workload, Run returns the history so far.
//
// Use [errors.Is] to test the error for:
//
//   - [ErrUnreachable] or [ErrSecret], if the service is unusable at startup
//   - the context's cause, if ctx is done before the workload starts or before the clients recover
//   - [ErrStuck], if a client stopped working
//
// Any other error indicates invalid options.
//
// The result is nil if there is no history to check. Run may return both a result and an error, for example when a
// client does not recover.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.Duration <= 0 || min(o.OpsMax, o.Callers, o.Keys) <= 0 {
		return nil, errors.New("live: Options.Duration, OpsMax, Callers and Keys must be positive")
	}
	o.Client.MaxAcquires = o.Callers
	o.Client.ConnectTimeout = time.Second // callers retry anyway, and the run must end on time if the service is down
	o.Client.CloseGrace = closeGrace
	o.replyTimeout = cmp.Or(o.replyTimeout, reachTimeout+time.Duration(len(o.Client.Addrs))*frozenNodeDelay)
	if o.Progress == nil {
		o.Progress = func(int, int) {}
	}
	if err := checkReachable(ctx, &o); err != nil {
		return nil, err
	}

	clients, err := newClients(&o)
	if err != nil {
		return nil, err
	}
	return record(ctx, &o, clients)
}

// record runs the workload, waits for the clients to recover, and closes them.
func record(ctx context.Context, o *Options, clients []lockClient) (*Result, error) {
	w := newWorkload(o)
	returned := w.run(ctx, clients)
	probeErr, err := awaitRecovery(ctx, o, clients[:min(len(clients), o.Callers)], returned)

	closed := make(chan struct{})
	go func() {
		closeAll(clients) // This also ends any calls in progress.
		<-returned
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout): // The history is missing the blocked calls, so it cannot be checked.
		return nil, errors.Join(err, fmt.Errorf("%w: it was still blocked %v after Close", ErrStuck, closeTimeout))
	}

	r := &Result{History: &model.History{Keys: w.keys, Ops: w.ops}, AcquireErr: w.acquireErr}
	if probeErr != nil {
		r.Outage = w.outage(probeErr)
	}
	return r, err
}

// interruptTimeout limits how long an interrupted run waits for the service. It is long enough for any pending acquire
// to finish, but short enough to leave time for saving the history before the process exits.
const interruptTimeout = 2500 * time.Millisecond

// outlive returns a context that ends d after ctx does, or d from now if ctx has already ended.
func outlive(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(d, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}
