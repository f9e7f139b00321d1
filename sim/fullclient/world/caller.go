package world

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
)

// keys of all worlds.
var keys = []string{"a", "b", "c"}

// caller acquires and releases, and gives up in all ways that there are.
type caller struct {
	*member
	random *rand.Rand
}

func (c *caller) run() {
	for range 1 + c.random.IntN(8) {
		if time.Since(c.world.began) > c.world.end {
			return
		}
		c.acquire()
		time.Sleep(ms(c.random, 0, 20))
	}
}

// context returns a context that may end at any moment.
func (c *caller) context() (context.Context, context.CancelFunc) {
	r := c.random
	switch r.IntN(8) {
	case 0, 1:
		return context.WithTimeout(context.Background(), ms(r, 0, 400)+msOrNone(r, 2000))
	case 2, 3:
		ctx, cancel := context.WithCancelCause(context.Background())
		timer := time.AfterFunc(ms(r, 0, 50), func() { cancel(errors.New("the caller left")) })
		return ctx, func() {
			timer.Stop()
			cancel(nil)
		}
	}
	return context.WithCancel(context.Background())
}

// acquire makes one acquire. If it is granted, the lock is held for a while, and then released as a rule.
func (c *caller) acquire() {
	r := c.random
	ctx, cancel := c.context()
	defer cancel()
	key := r.IntN(len(keys))
	o := client.AcquireOptions{Wait: msOrNone(r, 1500), Lease: ms(r, 1, 1500)}
	wait := max(time.Second, (o.Wait + time.Second - 1).Truncate(time.Second))
	op := model.Op{Kind: model.Acquire, Client: c.number, Key: int32(key), Wait: uint32(wait / time.Millisecond)}
	held := func(g *client.Grant) {
		op.Return = c.world.stamp()
		op.Outcome, op.Token, op.Lease = model.Granted, g.Token(), uint32(g.Lease()/time.Millisecond)
		c.record(op)
	}
	var release *model.Op // by Do
	hold := func(_ context.Context, g *client.Grant) error {
		held(g)
		time.Sleep(ms(r, 0, 30))
		release = &model.Op{Kind: model.Release, Client: c.number, Key: op.Key, Token: op.Token, Call: c.world.stamp()}
		return nil
	}
	retry := client.Retry{Tries: 1 + r.IntN(3)}
	var g *client.Grant
	var ok bool
	var err error
	var ending client.Ending
	var retries time.Duration // how late the last attempt may start
	op.Call = c.world.stamp()
	switch r.IntN(8) {
	case 0:
		ending, err = c.client.Do(ctx, keys[key], o, hold)
	case 1:
		retries = o.Wait
		ending, err = retry.Do(ctx, c.client, keys[key], o, hold)
	case 2:
		retries = o.Wait
		g, ok, err = retry.Acquire(ctx, c.client, keys[key], o)
	default:
		g, ok, err = c.client.Acquire(ctx, keys[key], o)
	}
	switch {
	case ok:
		held(g)
		c.hold(g, op)
	case release != nil:
		release.Return = c.world.stamp()
		release.Outcome, release.Tries = clienttest.ReleaseOutcome(ending, nil)
		c.record(*release)
	default:
		op.Return = c.world.stamp()
		op.Outcome = c.failure(err)
		c.record(op)
		most := retries + max(wait, c.options.ConnectTimeout) + time.Second + c.options.Grace + wait/1000
		if deadline, ok := ctx.Deadline(); ok {
			most = min(most, deadline.Sub(c.world.began)-time.Duration(op.Call.At))
		}
		c.checkTime(&op, most)
	}
}

func (c *caller) checkTime(op *model.Op, most time.Duration) {
	most += 100 * time.Millisecond // for aborting a write, and for pauses
	if took := time.Duration(op.Return.At - op.Call.At); took > most {
		c.world.problem("client-hang", "a call of %s took %v, not %v at most", op.Kind, took, most)
	}
}

// hold holds a grant, and releases it once, several times, or not at all.
func (c *caller) hold(g *client.Grant, of model.Op) {
	r := c.random
	time.Sleep(msOrNone(r, []int{100, 100, 2000}[r.IntN(3)]))
	op := model.Op{Kind: model.Release, Client: c.number, Key: of.Key, Token: of.Token, Call: c.world.stamp()}
	calls := make([]result, []int{0, 1, 1, 1, 1, 2, 2, 3}[r.IntN(8)])
	atOnce := r.IntN(2) == 0
	var running sync.WaitGroup
	for i := range calls {
		ctx, cancel := c.context()
		defer cancel()
		running.Go(func() { calls[i].ending, calls[i].err = g.Release(ctx) })
		if !atOnce {
			running.Wait()
		}
	}
	running.Wait()
	if len(calls) == 0 {
		return
	}
	op.Return = c.world.stamp()
	c.checkTime(&op, time.Duration(len(calls))*(c.options.ConnectTimeout+c.options.Grace))
	// All calls are one operation. Its outcome is the definite answer, if there is one.
	best := calls[0]
	for _, r := range calls {
		switch {
		case r.ending == client.NotEnded && (r.err == nil || best.ending != client.NotEnded):
		case r.ending != client.NotEnded && best.ending != client.NotEnded && r.ending != best.ending:
			c.world.problem("client-reports", "releases of one token end as %v and as %v", best.ending, r.ending)
		case r.ending != client.NotEnded || errors.Is(r.err, client.ErrIndeterminate):
			best = r
		}
	}
	op.Outcome, op.Tries = clienttest.ReleaseOutcome(best.ending, best.err)
	c.failure(best.err)
	c.record(op)
}

type result struct {
	ending client.Ending
	err    error
}

// failure returns the outcome of an acquire that was not granted, and keeps the text of the error.
func (c *caller) failure(err error) model.Outcome {
	if err != nil {
		c.Write([]byte(err.Error()))
	}
	outcome := clienttest.AcquireOutcome(err)
	if outcome == 0 {
		c.world.problem("client-reports", "an error is no outcome: %v", err)
	}
	return cmp.Or(outcome, model.Indeterminate)
}

func (c *caller) record(op model.Op) {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	c.world.report.History.Ops = append(c.world.report.History.Ops, op)
}
