package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// A body is the callback that Do runs while holding the lock.
type body = func(context.Context, *client.Grant) error

// errBody is the error every Do callback returns or panics with.
var errBody = errors.New("the result of the body")

// acquire takes a lock using a randomly chosen method: Client.Acquire, Client.Do, Retry.Acquire or Retry.Do.
func (p *process) acquire(ctx context.Context, key string, wait, lease time.Duration) (guest.Grant, trace.Outcome) {
	p.secretUnique = p.secretUnique && !strings.Contains(key, p.env.Secret)
	p.monitor.acquireCalled()

	o := p.drawDurations(wait, lease)
	p.monitor.budgets[tag{key, lease}] = &budget{AcquireOptions: o, called: time.Now()}
	defer delete(p.monitor.budgets, tag{key, lease})

	g := &grant{process: p}
	var ok bool
	var err error
	method := p.env.Choose("method", 4)
	retry := client.Retry{Tries: 1}
	if method%2 == 1 {
		retry.Tries = p.maxAttempts
	}
	ctx, attempts := watchAttempts(ctx, retry.Tries > 1)
	switch method {
	case 0:
		g.Grant, ok, err = p.client.Acquire(ctx, key, o)
	case 1:
		g.Grant, ok, err = retry.Acquire(ctx, p.client, key, o)
	case 2:
		ok, err = g.enter(func(fn body) (client.Ending, error) { return p.client.Do(ctx, key, o, fn) })
	case 3:
		ok, err = g.enter(func(fn body) (client.Ending, error) { return retry.Do(ctx, p.client, key, o, fn) })
	}
	if problem := attempts.check(ctx, retry.Tries, o.Wait, err); problem != "" {
		fail(p.env, adapter.PropertyReports, problem, err)
	}

	if !ok {
		p.explain(ctx, "acquire", key, err)
		outcome := p.outcomeOf(err)
		p.monitor.acquireReturned(decision{key: key, outcome: outcome})
		return guest.Grant{}, outcome
	}
	p.monitor.acquireReturned(decision{key: g.Key(), outcome: trace.Granted, token: g.Token(), lease: g.Lease()})
	return guest.Grant{Token: g.Token(), Lease: g.Lease(), Release: g.release}, trace.Granted
}

// A grant is a lock that the workload may release several times.
type grant struct {
	*process
	*client.Grant
	leave   func() client.Ending // ends the Do callback and waits for Do; nil unless the callback is running
	ending  client.Ending        // the result of earlier releases of this grant
	panics  bool                 // the callback will panic, so Do will not return an Ending
	doWatch *watch               // observes the release made by Do; nil until leave is called
}

func (g *grant) id() grantID { return grantID{g.Key(), g.Token()} }

// enter starts a call to Do in the background and returns once the lock is held or the acquire fails. The callback it
// passes to Do ignores its context and blocks until the workload releases the lock or the client is closed.
func (g *grant) enter(do func(body) (client.Ending, error)) (ok bool, err error) {
	g.panics = g.oneIn("panic", 4)
	held, letGo := context.WithCancel(g.open)
	entered := make(chan error, 1)
	ended := make(chan client.Ending, 1)
	unreleased := false
	g.leave = func() client.Ending {
		g.bodies = slices.DeleteFunc(g.bodies, func(other *grant) bool { return other == g })
		letGo()
		ending := <-ended
		if unreleased {
			// requireRelease has already reported that Do kept the lock. Sleep until a later step so that the simulator
			// does not mask that report with a vaguer one about a failed release.
			time.Sleep(time.Millisecond)
		}
		return ending
	}

	var releases int // number of releases started before the callback ended
	requireRelease := func(how string) {
		// The callback may have released the grant itself.
		if g.releases == releases && g.monitor.granted[g.id()] {
			fail(g.env, adapter.PropertyReports, "Do did not release the lock after its function "+how)
			unreleased = true
		}
	}

	go func() {
		defer func() {
			if r := recover(); r == errBody {
				requireRelease("panicked")
				ended <- g.endingAfterPanic()
			} else if r != nil {
				panic(r)
			}
		}()
		ending, err := do(func(_ context.Context, lock *client.Grant) error {
			g.Grant = lock
			g.bodies = append(g.bodies, g)
			entered <- nil
			<-held.Done()
			releases = g.releases
			if g.panics {
				panic(errBody)
			}
			return errBody
		})
		switch {
		case g.Grant == nil && err != nil:
			letGo() // otherwise the parent context would retain held
			entered <- err
		case err != errBody || g.panics:
			fail(g.env, adapter.PropertyReports, "Do does not end as its function did", err)
		default:
			requireRelease("returned")
		}
		ended <- ending
	}()
	err = <-entered
	return err == nil, err
}

// endingAfterPanic returns the result of the release Do made while panicking. It never sends another release.
func (g *grant) endingAfterPanic() (ending client.Ending) {
	if w := g.doWatch; w != nil && (w.result.Outcome == demux.Released || w.result.Outcome == demux.NotFound) {
		ending, _ = g.Release(context.Background())
	}
	return ending
}

// endBody ends the Do callback and waits for Do to return. w must be watching the grant's releases.
func (g *grant) endBody(w *watch) client.Ending {
	leave := g.leave
	g.leave, g.doWatch = nil, w
	return leave()
}

func (g *grant) release(ctx context.Context) trace.Outcome {
	var ending client.Ending
	var err error
	watch, stop := g.monitor.watch(g.id())
	defer stop()

	// We usually let the callback return so that Do releases the lock. Sometimes we release the lock ourselves while
	// the callback is still running.
	if g.leave != nil && !g.oneIn("own-release", 4) {
		ending = g.endBody(watch)
	} else {
		done := ctx.Err() != nil
		ending, err = g.Release(ctx)
		if done && err != nil && watch.result.Kind != demux.EffectComplete && !errors.Is(err, client.ErrClosed) {
			fail(g.env, adapter.PropertyReports, "Release gives up because its context was done before the call", err)
		}
	}

	switch {
	case err != nil:
		g.explain(ctx, "release", g.Key(), err)
		return g.outcomeOf(err)
	case ending == client.NotEnded: // Do does not report why its release failed
		return trace.Failed
	case g.ending != client.NotEnded && ending != g.ending:
		fail(g.env, adapter.PropertyReports, "releases of one grant end differently", g.ending, ending)
	case ending == client.Lost && watch.result.Resent:
		fail(g.env, adapter.PropertyReports, "a release that was sent twice reports Lost", g.Grant)
	}

	g.ending = ending
	if g.leave != nil { // the grant was released during the callback, so Do has nothing left to release
		if again := g.endBody(watch); again != ending && !g.panics {
			fail(g.env, adapter.PropertyReports, "Do ends a grant differently than its function has", ending, again)
		}
	}
	if ending == client.Released {
		return trace.Released
	}
	guest.Explain(ctx, endingCauses[ending])
	return trace.NotFound
}
