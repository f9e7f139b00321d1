package live

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/client/demux"
	"ticketing/model"
)

const (
	watchPause    = time.Second      // delay between probes of the service
	recoveryLease = 30 * time.Second // long enough that an expiry cannot be mistaken for a release
)

// A recovery tests that the workload's clients still work once the faults stop.
type recovery struct {
	options *Options
	full    atomic.Bool // the service replied busy to the latest probe

	mu       sync.Mutex
	problems []error // for each client, why its latest attempt failed; nil once it works
}

// awaitRecovery waits until every client has recovered. The channel argument must be closed when the workload's
// goroutines have finished.
//
// awaitRecovery gives up if:
//
//   - the service stops replying (probeErr describes the failure)
//   - a client takes too long to recover (err wraps ErrStuck)
//   - ctx is cancelled (err is the context's cause)
//
// Client calls may still be in progress when awaitRecovery returns. Closing the clients ends them.
func awaitRecovery(
	ctx context.Context, o *Options, clients []lockClient, returned <-chan struct{},
) (probeErr, err error) {
	ending, cancel := outlive(ctx, interruptTimeout)
	defer cancel()
	r := &recovery{options: o, problems: make([]error, len(clients))}
	var running sync.WaitGroup
	for i, c := range clients {
		r.note(i, errors.New("a call did not return"))
		running.Go(func() { r.retry(ending, i, c, returned) })
	}
	go func() {
		running.Wait()
		cancel()
	}()

	// In the worst case, a healthy client must finish its last calls, back off once, time out on each frozen node, and
	// then wait for a reply. We assume that only a minority of the nodes are frozen.
	//
	// Probing does not count toward the limit, so clients have more time when the machine or service is slow.
	limit := 2*o.replyTimeout + time.Duration(1+len(o.Client.Addrs)/2)*longestTimeout()
	for waited := time.Duration(0); ; waited += watchPause {
		reply, err := awaitReply(ending, o)
		switch problem := r.problem(); {
		case problem == nil:
			return nil, nil
		case err != nil:
			return err, nil
		case waited >= limit:
			return nil, fmt.Errorf("%w within %v, although the service kept replying: %v", ErrStuck, limit, problem)
		}
		r.full.Store(reply == model.Busy)

		select {
		case <-ending.Done():
		case <-time.After(watchPause):
			if ctx.Err() == nil {
				continue
			}
			<-ending.Done() // Do not probe again: an interrupted probe would look like an outage.
		}
		if r.problem() == nil {
			return nil, nil
		}
		return nil, context.Cause(ctx)
	}
}

// longestTimeout returns an upper bound on the client's timeouts and backoff delays.
func longestTimeout() time.Duration {
	o, _ := demux.Options{}.WithDefaults() // The only possible error, a missing address, is irrelevant here.
	return max(o.DialTimeoutMax, o.ReplyStallMax)
}

// retry waits for the callers to finish, disables faults for client i, and tests it until it works or ctx is done.
func (r *recovery) retry(ctx context.Context, i int, c lockClient, returned <-chan struct{}) {
	select {
	case <-returned:
	case <-ctx.Done():
	case <-time.After(r.options.replyTimeout):
	}
	if p, ok := c.(proxiedClient); ok {
		p.stopFaults()
	}
	// Back off, because each failed attempt may leave a key locked, which could fill the service.
	for pause := probePause; ctx.Err() == nil; pause = min(2*pause, watchPause) {
		err := r.useLock(c)
		if open := c.openCalls(); err == nil && open > 0 {
			err = fmt.Errorf("%d of its calls did not return", open)
		}
		if r.note(i, err); err == nil {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// useLock acquires and releases an unused key twice. The second grant proves that the first release freed the lock.
func (r *recovery) useLock(c lockClient) error {
	key := unusedKey()
	for _, what := range []string{"a free key", "a key that it had just released"} {
		outcome, g, err := c.acquire(context.Background(), key, time.Second, recoveryLease)
		switch {
		case outcome == model.Busy && r.full.Load():
			return nil
		case g == nil && err != nil:
			return fmt.Errorf("acquiring %s failed: %w", what, err)
		case g == nil:
			return fmt.Errorf("acquiring %s returned %v", what, outcome)
		}
		if outcome, _ := g.release(); outcome != model.Released {
			return fmt.Errorf("releasing a new grant returned %v", outcome)
		}
	}
	return nil
}

func (r *recovery) note(i int, problem error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if problem != nil {
		problem = fmt.Errorf("client %d: %w", i, problem)
	}
	r.problems[i] = problem
}

// problem returns the joined errors of all clients that have not yet recovered, or nil if there are none.
func (r *recovery) problem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.problems...)
}
