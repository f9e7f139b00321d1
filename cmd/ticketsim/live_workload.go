package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"ticketing/model"
)

// A liveRun generates the workload of the live command and records its history.
type liveRun struct {
	seed   uint64
	keys   []string
	opsMax int
	began  time.Time

	progress *progress

	mu      sync.Mutex
	stamps  int64
	ops     []model.Op
	grants  int
	lastErr error // error of the last acquire that failed
}

// run lets callers acquire and release until ctx ends, opsMax operations are recorded, or a client breaks.
func (r *liveRun) run(ctx context.Context, clients []liveClient, callers int) {
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			random := rand.New(rand.NewPCG(r.seed, uint64(i)))
			for ctx.Err() == nil && !r.isFull() && !slices.ContainsFunc(clients, liveClient.broken) {
				r.acquire(clients[i%len(clients)], int32(i%len(clients)), random)
			}
		})
	}
	running.Wait()
}

func (r *liveRun) isFull() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.ops) >= r.opsMax
}

// stamp returns the next stamp. Reading the clock under the mutex keeps positions and times in the same order.
func (r *liveRun) stamp() model.Stamp {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stamps++
	return model.Stamp{Seq: r.stamps, At: int64(time.Since(r.began))}
}

func (r *liveRun) record(op *model.Op, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = append(r.ops, *op)
	if op.Outcome == model.Granted {
		r.grants++
	}
	r.progress.update(uint64(len(r.ops)), uint64(r.opsMax), fmt.Sprintf("%d grants", r.grants))
	if err != nil {
		r.lastErr = err
	}
}

// acquire tries to acquire a random key. If that succeeds, it usually holds the lock briefly and releases it.
func (r *liveRun) acquire(c liveClient, process int32, random *rand.Rand) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	switch random.IntN(50) { // occasionally cancel the call, or give it a deadline
	case 0:
		defer time.AfterFunc(time.Duration(random.IntN(20))*time.Millisecond, cancel).Stop()
	case 1, 2, 3:
		ctx, cancel = context.WithTimeout(ctx, time.Duration(20+random.IntN(2000))*time.Millisecond)
		defer cancel()
	}

	// The times are whole seconds, so that the history records them as the service gets them (rule seconds).
	key := random.IntN(len(r.keys))
	wait := drawSeconds(random)
	lease := drawSeconds(random)

	op := model.Op{Kind: model.Acquire, Client: process, Key: int32(key), Wait: uint32(wait.Milliseconds())}
	op.Call = r.stamp()
	outcome, g, err := c.acquire(ctx, r.keys[key], wait, lease)
	op.Return = r.stamp()
	op.Outcome = outcome
	if g != nil {
		op.Token = g.token
		op.Lease = uint32(lease.Milliseconds())
	}
	r.record(&op, err)
	if g == nil {
		time.Sleep(time.Millisecond) // do not spin while the service is full
		return
	}

	// Short holds yield many grants. Long holds and abandoned grants expose leases that expire early.
	switch random.IntN(60) {
	case 0:
		return
	case 1, 2:
		time.Sleep(lease / 2)
	default:
		time.Sleep(time.Duration(random.IntN(3000)) * time.Microsecond)
	}
	r.release(g, process, int32(key))
}

// drawSeconds returns a wait or a lease. It favours the minimum, because an abandoned grant idles its key for so long.
func drawSeconds(random *rand.Rand) time.Duration {
	if random.IntN(5) == 0 {
		return 2 * time.Second
	}
	return time.Second
}

func (r *liveRun) release(g *liveGrant, process, key int32) {
	op := model.Op{Kind: model.Release, Client: process, Key: key, Token: g.token, Call: r.stamp()}
	op.Outcome, op.Tries = g.release()
	op.Return = r.stamp()
	r.record(&op, nil)
}
