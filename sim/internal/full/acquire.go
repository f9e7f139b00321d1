package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm/guest"
)

// An acquire is one of the workload's acquires. If it uses a Retry, it may consist of several attempts.
type acquire struct {
	*call
	ctx     context.Context
	base    *callContext // ctx without the spans
	key     string
	options client.AcquireOptions
	method  method
	retry   client.Retry // Tries is 1 unless the method uses a Retry
	called  time.Time

	span     span
	attempts attempts
	result   result // of the latest attempt; zero unless the core has completed it
}

// durationMax is the longest wait or lease that Acquire accepts.
const durationMax = wire03.MaxSeconds * time.Second

// A method is a way to take a lock.
type method int

const (
	clientAcquire method = iota
	retryAcquire
	clientDo
	retryDo
	numMethods
)

var methodNames = [numMethods]string{"Client.Acquire", "Retry.Acquire", "Client.Do", "Retry.Do"}

// acquire takes a lock with a randomly chosen method and checks the result.
func (p *process) acquire(ctx context.Context, key string, wait, lease time.Duration) (guest.Grant, trace.Outcome) {
	p.secretUnique = p.secretUnique && !strings.Contains(key, p.env.Secret)
	p.maybeCheckStats()

	c := &call{process: p}
	a := &acquire{call: c, key: key, options: p.drawDurations(wait, lease), called: time.Now()}
	a.attempts.began = a.called
	a.method = method(p.env.Choose("method", int(numMethods)))
	c.subject = trace.Subject{Op: guest.OpOf(ctx), Method: methodNames[a.method]}
	a.retry = a.drawRetry()
	a.span = span{key: key, onBegin: a.attemptBegan, onEnd: a.attemptEnded}
	a.base = p.drawContext(ctx)
	g := &grant{call: c, doSpan: span{key: key}, doContext: a.base}
	a.ctx = g.doSpan.attach(a.span.attach(a.base, "acquire"), "release")
	if !wire03.ValidKey([]byte(key)) || max(wait, lease) > durationMax {
		a.checkRefusal()
		return guest.Grant{}, trace.NotSent
	}

	p.monitor.calls[tag{key, lease}] = a
	defer delete(p.monitor.calls, tag{key, lease})
	wasDone := a.ctx.Err() != nil
	err := a.run(g)
	a.checkLastAttempt(err)

	if g.Grant != nil {
		a.checkResult(trace.Granted, g.Grant)
		return guest.Grant{Token: g.Token(), Lease: g.Lease(), Release: g.release}, trace.Granted
	}
	outcome := trace.TimedOut
	if err != nil {
		outcome = a.checkError(a.ctx, "acquire", key, err)
		a.checkReason(a.ctx, err, a.result, wasDone)
	}
	a.checkResult(outcome, nil)
	return guest.Grant{}, outcome
}

// run calls a's method. It returns once the lock is held, with g.Grant set, or the acquire has ended without the lock.
func (a *acquire) run(g *grant) (err error) {
	var ok bool
	switch a.method {
	case clientAcquire:
		g.Grant, ok, err = a.client.Acquire(a.ctx, a.key, a.options)
	case retryAcquire:
		g.Grant, ok, err = a.retry.Acquire(a.ctx, a.client, a.key, a.options)
	default:
		return g.enter(a)
	}
	if ok != (g.Grant != nil) || ok && err != nil || errors.Is(err, client.ErrHeld) {
		a.fail("Acquire returns none of its three documented results", g.Grant, ok, err)
	}
	return err
}

// do calls Retry.Do or Client.Do, according to a's method.
func (a *acquire) do(c *client.Client, fn body) (client.Ending, error) {
	if a.method == retryDo {
		return a.retry.Do(a.ctx, c, a.key, a.options, fn)
	}
	return c.Do(a.ctx, a.key, a.options, fn)
}

// outcomeNames maps an outcome to the name that the Trace hook gets.
var outcomeNames = map[trace.Outcome]string{
	trace.Granted: "granted", trace.TimedOut: "held", trace.Busy: "busy",
	trace.NotSent: "not-sent", trace.Indeterminate: "indeterminate",
}

// checkResult verifies that the caller and the Trace hook receive exactly the result that the core produced for the
// latest attempt. g is nil unless the outcome is Granted. The client may reject an attempt before it reaches the core.
func (a *acquire) checkResult(outcome trace.Outcome, g *client.Grant) {
	want := a.result.Effect
	if want.Kind == demux.EffectNone && !a.attempts.inCore {
		want.Outcome = demux.NotSent
	}
	lease := time.Duration(want.Lease) * time.Millisecond
	if outcome != core.OutcomeOf(want.Outcome) || g.Token() != want.Token || g.Lease() != lease {
		a.fail("a caller gets a result that the core did not produce",
			fmt.Sprintf("the acquire of %q returns %v, token %d, lease %v", a.key, outcome, g.Token(), g.Lease()),
			fmt.Sprintf("the core produced %v, token %d, lease %v", want.Outcome, want.Token, lease))
	}
	if g != nil && g.Key() != a.key {
		a.fail("a grant names another lock", a.key, g)
	}
	a.checkSpan(&a.span, outcomeNames[outcome])
}

// checkRefusal makes a call with an invalid argument, and verifies that it fails without a grant. The simulator checks
// that nothing is sent. Half of the calls replace the workload's mistake with one that only this API allows.
func (a *acquire) checkRefusal() {
	c := a.client
	fn := func(context.Context, *client.Grant) error {
		a.fail("Do calls its function despite an invalid argument")
		return nil
	}
	if a.oneIn("other-mistake", 2) {
		a.key, a.options = "key", client.AcquireOptions{Lease: time.Second}
		p, o := a.process, &a.options
		makeMistake := p.oneOf("mistake",
			func() { o.Wait = p.oneOf("bad-wait", -1, math.MinInt64, durationMax+1, math.MaxInt64) },
			func() { o.Lease = p.oneOf("short-lease", 0, -time.Second, time.Millisecond-1) },
			func() { o.Lease = p.oneOf("long-lease", durationMax+1, math.MaxInt64) },
			func() { a.method, a.retry.Tries = p.oneOf("retry-method", retryAcquire, retryDo), -1 },
			func() { a.method, fn = p.oneOf("do-method", clientDo, retryDo), nil },
			func() { c = nil },
			func() { c = new(client.Client) },
		)
		makeMistake()
	}

	var g *client.Grant
	var ok bool
	var ending client.Ending
	var err error
	switch a.method {
	case clientAcquire:
		g, ok, err = c.Acquire(a.ctx, a.key, a.options)
	case retryAcquire:
		g, ok, err = a.retry.Acquire(a.ctx, c, a.key, a.options)
	default:
		ending, err = a.do(c, fn)
	}
	_, isOutcome := errors.AsType[*client.Error](err)
	if g != nil || ok || ending != client.NotEnded || err == nil || isOutcome {
		a.fail("an invalid argument does not cause an error of its own", a.key, a.options, a.retry, err)
	} else if _, err := g.Release(a.ctx); err == nil || g.Key() != "" {
		a.fail("a nil Grant behaves like a lock")
	}
}
