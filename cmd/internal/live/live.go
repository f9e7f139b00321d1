// Package live runs a workload against a real Ticketing service, in real time, and records its history. It does not
// check the history: package ticketing/checker does.
//
// Callers contend for a few keys through two clients, which are ours or those of a driver (sim/drivers/README.md). They
// hold most grants briefly and release them, abandon a few, and now and then cancel a call. A run cannot be replayed.
//
// # The end of a run
//
// A client or a service that stops working leaves a linearizable history, so a checker cannot notice it. When the
// workload ends, Run therefore stops the faults and tests each client that had callers. The client must return from all
// its calls, and acquire and release an unused key twice. If the service is full, busy will do. These calls are
// not part of the history.
//
// Until the clients succeed, Run probes the service every second with a new client. If a probe gets no reply, Run
// reports an [Outage]. If the service keeps replying for longer than a client's timeouts and back-off can explain, Run
// returns [ErrStuck].
//
// A probe accepts only a grant or busy as a reply. A connection, a redirect or no_leader does not count, and neither
// does timed-out, because the probe's key is unused.
//
// The service has 3 seconds, plus 2 for each node because each may be frozen, but only 2.5 seconds once the context has
// ended. Calls that are still open then are given up. The rule has limits: an outage that is over by then is not
// reported, however long it was, and an election that takes longer is. A driver whose client never works, even when
// new, looks like a service that has died.
package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/model"
	"ticketing/sim/adapter/process"
)

// Options configures a run. Client.Addrs is required, and Duration, OpsMax, Callers and Keys must be positive.
type Options struct {
	// Client configures our client, except for MaxAcquires, MaxReleases, ConnectTimeout and CloseGrace, which Run
	// sets. A driver gets only Addrs and Secret, which then must not contain white space.
	Client client.Options
	// Driver, if not empty, is the command of a driver whose client is called instead of ours; see [process.StartLive].
	Driver string
	// Proxy injects network faults between the clients and the service: delays, splits, resets, half-open connections.
	Proxy bool

	Duration time.Duration // the workload ends after this time
	OpsMax   int           // it also ends after this many operations; those under way are still recorded
	Callers  int           // number of concurrent callers
	Keys     int           // number of keys that they contend for
	Seed     uint64        // seeds the workload and the faults

	// Progress, if not nil, is called when the workload starts and after each operation, with the totals so far. Calls
	// are serialized, and must not block.
	Progress func(ops, grants int)

	replyTimeout time.Duration // how long the service has to reply at the end; only tests set it
}

// A Result is what a run has recorded.
type Result struct {
	// History has every operation of the workload, timed from the start of the run. Its Header is left to the caller.
	History *model.History
	// AcquireErr is the error of the last acquire that failed, or nil. It explains a history without a grant.
	AcquireErr error
	// Outage is set if the service does not reply at the end of the run. The run has then not passed, even if History
	// is linearizable.
	Outage *Outage
}

// An Outage describes a service that has stopped replying.
type Outage struct {
	LastReply time.Time     // when the last call that got a reply returned; zero if none got one
	After     time.Duration // the same instant, from the start of the run, like the times in the history
	Err       error         // why the last attempt to get a reply failed; never nil
}

// The errors of a service that cannot be used at the start of a run.
var (
	// ErrUnreachable means that no request can be sent to any node.
	ErrUnreachable = errors.New("cannot reach the service")
	// ErrSecret means that the service does not accept the secret. Only our client detects that.
	ErrSecret = errors.New("the service rejects the secret")
)

// ErrStuck means that a client that ran the workload did not work after the faults stopped.
var ErrStuck = errors.New("a client did not recover")

// closeTimeout limits how long closing the clients may take to end their calls.
const closeTimeout = 30 * time.Second

// closeGrace is short so that an interrupted run ends soon. A grant that is left over expires.
const closeGrace = 100 * time.Millisecond

// Run runs the workload and returns its history. If ctx ends during the workload, Run returns the history so far.
//
// The error matches [ErrUnreachable] or [ErrSecret] if the service cannot be used, the cause of ctx if that ends before
// the workload starts or the clients recover, [ErrStuck] if a client stopped working, and [process.ErrCrashed] if a
// driver's client crashed. Any other error means that the options are invalid, or that the driver does not work.
//
// The result is nil if an error has left nothing to check. A driver that fails in mid-run yields both.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.Duration <= 0 || min(o.OpsMax, o.Callers, o.Keys) <= 0 {
		return nil, errors.New("live: Options.Duration, OpsMax, Callers and Keys must be positive")
	}
	o.Client.MaxAcquires = o.Callers
	o.Client.MaxReleases = o.Callers
	o.Client.ConnectTimeout = time.Second // callers retry anyway, and the run must end on time if the service is down
	o.Client.CloseGrace = closeGrace
	o.replyTimeout = cmp.Or(o.replyTimeout, reachTimeout+time.Duration(len(o.Client.Addrs))*frozenNodeDelay)
	if o.Progress == nil {
		o.Progress = func(int, int) {}
	}
	if err := checkReachable(ctx, &o); err != nil {
		return nil, err
	}

	clients, err := newClients(ctx, &o)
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

	closed := make(chan error, 1)
	go func() {
		err := closeAll(clients) // which ends the calls that are still open
		<-returned
		closed <- err
	}()
	var closeErr error
	select {
	case closeErr = <-closed:
	case <-time.After(closeTimeout): // the history lacks the open calls, so it cannot be checked
		return nil, errors.Join(err, fmt.Errorf("%w: it was still blocked %v after Close", ErrStuck, closeTimeout))
	}
	if errors.Is(err, process.ErrCrashed) && errors.Is(closeErr, process.ErrCrashed) {
		err = nil // one crash log is enough
	}
	err = errors.Join(err, closeErr)

	r := &Result{History: &model.History{Keys: w.keys, Ops: w.ops}, AcquireErr: w.acquireErr}
	switch neverWorked := closeErr != nil && w.grants == 0; {
	case neverWorked && !errors.Is(err, process.ErrCrashed):
		return nil, err
	case neverWorked:
		// The probe had the same faulty client, so its failure says nothing about the service.
	case probeErr != nil:
		r.Outage = w.outage(probeErr)
	}
	return r, err
}

// interruptTimeout limits how long a run waits for the service after its context has ended. It covers the longest wait
// of an acquire, and leaves a process that was told to exit the time to save the history.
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
