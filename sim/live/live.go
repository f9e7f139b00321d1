// Package live runs a workload against a real Ticketing service, in real time, and records its history. It does not
// check the history: package ticketing/checker does.
//
// Callers contend for a few keys through two clients, which are ours or those of a driver (sim/drivers/README.md). They
// hold most grants briefly and release them, abandon a few, and now and then cancel a call. A run cannot be replayed.
package live

import (
	"cmp"
	"context"
	"errors"
	"time"

	"ticketing/client"
	"ticketing/model"
	"ticketing/sim/adapter/process"
)

// Options configures a run. Client.Addrs is required, and Duration, OpsMax, Callers and Keys must be positive.
type Options struct {
	// Client configures our client, except for MaxAcquires, MaxReleases and ConnectTimeout, which Run sets. A driver
	// gets only Addrs and Secret, which then must not contain white space.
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
}

// A Result is what a run has recorded.
type Result struct {
	// History has every operation of the workload, timed from the start of the run. Its Header is left to the caller.
	History *model.History
	// AcquireErr is the error of the last acquire that failed, or nil. It explains a history without a grant.
	AcquireErr error
}

// The errors of a service that cannot be used at the start of a run.
var (
	// ErrUnreachable means that no request can be sent to any node.
	ErrUnreachable = errors.New("cannot reach the service")
	// ErrSecret means that the service does not accept the secret. Only our client detects that.
	ErrSecret = errors.New("the service rejects the secret")
)

// Run runs the workload and returns its history. If ctx ends during the workload, Run returns the history so far.
//
// The error matches [ErrUnreachable] or [ErrSecret] if the service cannot be used, the cause of ctx if that ends before
// the workload starts, and [process.ErrCrashed] if the client of a driver has crashed. Any other error means that the
// options are invalid, or that the driver does not work.
//
// The result is nil if an error has left nothing to check. A driver that fails in mid-run yields both.
func Run(ctx context.Context, o Options) (*Result, error) {
	if o.Duration <= 0 || min(o.OpsMax, o.Callers, o.Keys) <= 0 {
		return nil, errors.New("live: Options.Duration, OpsMax, Callers and Keys must be positive")
	}
	o.Client.MaxAcquires = o.Callers
	o.Client.MaxReleases = o.Callers
	o.Client.ConnectTimeout = time.Second // callers retry anyway, and the run must end on time if the service is down
	if o.Progress == nil {
		o.Progress = func(int, int) {}
	}
	if err := checkReachable(ctx, &o); err != nil {
		return nil, err
	}

	w := newWorkload(&o)
	err := record(ctx, &o, w)
	if err != nil && !errors.Is(err, process.ErrCrashed) && w.grants == 0 {
		return nil, err
	}
	return &Result{History: &model.History{Keys: w.keys, Ops: w.ops}, AcquireErr: w.acquireErr}, err
}

// record runs the workload. It returns the error of the first client that did not start or broke.
func record(ctx context.Context, o *Options, w *workload) (err error) {
	var clients []lockClient
	defer func() {
		for _, started := range clients {
			err = cmp.Or(err, started.close())
		}
	}()
	for i := range clientCount {
		started, err := newClient(ctx, o, i)
		if err != nil {
			return err
		}
		clients = append(clients, started)
	}

	ctx, cancel := context.WithTimeout(ctx, o.Duration)
	defer cancel()
	w.run(ctx, clients)
	return nil
}
