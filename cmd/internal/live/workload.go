package live

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"ticketing/model"
)

// A workload generates calls and records their history.
type workload struct {
	options *Options
	keys    []string
	began   time.Time

	mu         sync.Mutex
	stamps     int64
	ops        []model.Op
	grants     int
	acquireErr error // most recent acquire error
}

func newWorkload(o *Options) *workload {
	w := &workload{options: o, began: time.Now()}
	for i := range o.Keys { // Include the start time so that the keys are unique to this run.
		w.keys = append(w.keys, fmt.Sprintf("live-%x-%d", w.began.UnixNano(), i))
	}
	return w
}

// run starts the workload's goroutines. It blocks until ctx is done, or the time or operation limit is reached.
// Operations in progress then finish in the background. The returned channel is closed when all the goroutines have
// exited.
func (w *workload) run(ctx context.Context, clients []lockClient) <-chan struct{} {
	ctx, end := context.WithTimeout(ctx, w.options.Duration)
	defer end()
	w.options.Progress(0, 0)

	var running sync.WaitGroup
	for i := range w.options.Callers {
		running.Go(func() {
			defer end()
			random := rand.New(rand.NewPCG(w.options.Seed, uint64(i)))
			for ctx.Err() == nil && !w.isFull() {
				w.acquire(clients[i%len(clients)], int32(i%len(clients)), random)
			}
		})
	}
	returned := make(chan struct{})
	go func() {
		running.Wait()
		close(returned)
	}()

	<-ctx.Done()
	return returned
}

// outage builds the Outage for a probe that failed with err. It must not be called until all callers have finished.
func (w *workload) outage(err error) *Outage {
	last := model.Always
	for _, op := range w.ops {
		if op.Outcome != model.NotSent && op.Outcome != model.Indeterminate {
			last = last.Later(op.Return)
		}
	}
	if last == model.Always {
		return &Outage{Err: err}
	}
	after := time.Duration(last.At)
	return &Outage{LastReply: w.began.Add(after), After: after, Err: err}
}

func (w *workload) isFull() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.ops) >= w.options.OpsMax
}

// stamp returns the next sequence number and the current time. It holds the mutex while reading the clock, so that a
// higher sequence number never has an earlier time.
func (w *workload) stamp() model.Stamp {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stamps++
	return model.Stamp{Seq: w.stamps, At: int64(time.Since(w.began))}
}

func (w *workload) record(op *model.Op, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ops = append(w.ops, *op)
	if op.Outcome == model.Granted {
		w.grants++
	}
	w.options.Progress(len(w.ops), w.grants)
	if err != nil {
		w.acquireErr = err
	}
}

// acquire tries to acquire a random key. If that succeeds, it usually holds the lock briefly and releases it.
func (w *workload) acquire(c lockClient, process int32, random *rand.Rand) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	switch random.IntN(50) { // occasionally cancel the call, or give it a deadline
	case 0:
		defer time.AfterFunc(time.Duration(random.IntN(20))*time.Millisecond, cancel).Stop()
	case 1, 2, 3:
		ctx, cancel = context.WithTimeout(ctx, time.Duration(20+random.IntN(2000))*time.Millisecond)
		defer cancel()
	}

	// Use whole seconds so that the client does no rounding and the history matches the wire (rule seconds).
	key := random.IntN(len(w.keys))
	wait := drawSeconds(random)
	lease := drawSeconds(random)

	op := model.Op{Kind: model.Acquire, Client: process, Key: int32(key), Wait: uint32(wait.Milliseconds())}
	op.Call = w.stamp()
	outcome, g, err := c.acquire(ctx, w.keys[key], wait, lease)
	op.Return = w.stamp()
	op.Outcome = outcome
	if g != nil {
		op.Token = g.token
		op.Lease = uint32(max(lease, g.lease).Milliseconds())
	}
	w.record(&op, err)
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
	w.release(g, process, int32(key))
}

// drawSeconds returns a random duration of one or two seconds, for use as a wait or a lease. It usually picks one
// second, because an abandoned lock blocks other callers until its lease expires.
func drawSeconds(random *rand.Rand) time.Duration {
	if random.IntN(5) == 0 {
		return 2 * time.Second
	}
	return time.Second
}

func (w *workload) release(g *grant, process, key int32) {
	op := model.Op{Kind: model.Release, Client: process, Key: key, Token: g.token, Call: w.stamp()}
	op.Outcome, op.Attempts = g.release()
	op.Return = w.stamp()
	w.record(&op, nil)
}
