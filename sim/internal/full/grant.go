package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter/wasm/guest"
)

// A body is the callback that Do runs while holding the lock.
type body = func(context.Context, *client.Grant) error

// errBody is the error that a Do callback fails or panics with.
var errBody = errors.New("the result of the body")

// A bodyEnd is a way in which a Do callback can end.
type bodyEnd struct {
	text string
	do   func() error
}

var bodyEnds = [...]bodyEnd{
	{"returned nil", func() error { return nil }},
	{"returned nil", func() error { return nil }},
	{"returned nil", func() error { return nil }},
	{"returned an error", func() error { return errBody }},
	// The callback returns the error of a call of its own, which Retry.Do must not mistake for a failed attempt.
	{"returned ErrBusy", func() error { return &client.Error{Op: "acquire", Key: "other", Outcome: client.ErrBusy} }},
	{"returned context.Canceled", func() error { return fmt.Errorf("%w: %w", errBody, context.Canceled) }},
	{"panicked", func() error { panic(errBody) }},
	{"called runtime.Goexit", func() error { runtime.Goexit(); return nil }}, // as testing.T.FailNow does
}

// A grant is a lock that the workload may release several times.
type grant struct {
	*call
	*client.Grant
	releases int           // number of releases that the workload has called
	ending   client.Ending // the result of earlier releases of this grant

	// leave ends the Do callback and waits for Do. It is nil unless the callback is running. Its second result is false
	// if Do ended in a panic or runtime.Goexit instead of returning.
	leave      func() (client.Ending, bool)
	releasedAt time.Time    // when the callback ended or Release was first called
	doSpan     span         // the release that Do makes
	doContext  *callContext // the context of the call to Do
	bodyEnd    bodyEnd      // how the callback ends
}

func (g *grant) id() grantID { return grantID{g.Key(), g.Token()} }

// noteRelease records that the workload is done with the lock.
func (g *grant) noteRelease() {
	if g.releasedAt.IsZero() {
		g.releasedAt = time.Now()
	}
}

// enter starts a's call to Do in the background and returns once the lock is held or the acquire fails. The callback
// does not stop with its context, but blocks until the workload releases the lock or the client is closed.
func (g *grant) enter(a *acquire) error {
	g.bodyEnd = g.oneOf("body", bodyEnds[:]...)
	g.drawPanic(&g.doSpan)
	held, letGo := context.WithCancel(g.open)
	entered := make(chan error, 1)
	done := make(chan struct{})
	var ending client.Ending
	var lease *leaseCheck
	var bodyErr error
	var bodyReturned, returned bool

	fn := func(inner context.Context, lock *client.Grant) error {
		if g.Grant != nil {
			g.fail("Do calls its function twice")
			return nil
		}
		g.Grant = lock
		g.bodies = append(g.bodies, g)
		lease = a.beginLease(g, inner)
		if g.oneIn("end-in-body", 8) { // The callback keeps the lock, whatever happens to its context.
			g.end(g.doContext)
		}
		entered <- nil
		<-held.Done()
		lease.checkContext()
		g.noteRelease()
		bodyErr = g.bodyEnd.do()
		bodyReturned = true
		return bodyErr
	}
	go func() {
		defer close(done)
		defer recoverOwnPanic()
		defer func() {
			if lease != nil {
				lease.stop()
			}
		}()
		var err error
		ending, err = a.do(a.client, fn)
		returned = true
		switch {
		case g.Grant == nil:
			if err == nil || ending != client.NotEnded {
				g.fail("Do reports success without calling its function", ending, err)
			}
			letGo() // otherwise the parent context would retain held
			entered <- err
		case !bodyReturned:
			g.fail("Do does not end as its function did", fmt.Sprint("Do returns ", err))
		default:
			lease.checkReturn(ending, err, bodyErr)
		}
	}()

	g.leave = func() (client.Ending, bool) {
		g.leave = nil
		g.bodies = slices.DeleteFunc(g.bodies, func(other *grant) bool { return other == g })
		letGo()
		<-done
		return ending, returned
	}
	return <-entered
}

// recoverOwnPanic stops a panic that this guest raised in a callback. It must be deferred.
func recoverOwnPanic() {
	if r := recover(); r != nil && r != errBody && r != errHook {
		panic(r)
	}
}

// release releases the lock for the workload and checks the result.
func (g *grant) release(ctx context.Context) trace.Outcome {
	g.releases++
	watch, stop := g.monitor.watch(g.id())
	defer stop()
	wasAnswered := g.monitor.ledger.replyTo(g.id()) != nil

	// We usually let the callback return so that Do releases the lock. Sometimes we release the lock ourselves while
	// the callback is still running.
	var ending client.Ending
	var failure trace.Outcome
	if g.leave != nil && !g.oneIn("own-release", 4) {
		ending = g.releaseByDo(watch)
	} else {
		ending, failure = g.releaseDirectly(ctx, watch)
	}

	switch reply := g.monitor.ledger.replyTo(g.id()); {
	case ending == client.NotEnded:
		if wasAnswered && ctx.Err() == nil {
			g.fail("a release fails although an earlier one was answered", g.Grant, reply.Outcome)
		}
		return cmp.Or(failure, trace.Failed) // Neither Do nor a panic reports why a release failed.
	case g.ending != client.NotEnded && ending != g.ending:
		g.fail("releases of one grant end differently", g.ending, ending)
	case ending == client.Lost && (watch.result.Resent || reply != nil && reply.Resent):
		g.fail("a release that was sent twice reports Lost", g.Grant)
	case reply != nil && (ending == client.Released) != (reply.Outcome == demux.Released):
		g.fail("a release's Ending contradicts the reply", g.Grant, ending, reply.Outcome)
	}

	g.ending = ending
	if g.leave != nil { // the grant was released during the callback, so Do has nothing left to release
		if again, returned := g.leave(); returned && again != ending {
			g.fail("Do ends a grant differently than its function has", ending, again)
		}
	}
	if ending == client.Released {
		return trace.Released
	}
	guest.Explain(ctx, endingCauses[ending])
	return trace.NotFound
}

// endingCauses maps each Ending to the cause it implies for a NotFound outcome.
var endingCauses = map[client.Ending]trace.Cause{client.Lost: trace.CauseExpired, client.Gone: trace.CauseResent}

// endingNames maps each Ending of a release that got a reply to the name that the Trace hook gets.
var endingNames = map[client.Ending]string{client.Released: "released", client.Lost: "lost", client.Gone: "gone"}

// releaseByDo ends the Do callback and returns the result of Do's release. w must be watching the grant.
func (g *grant) releaseByDo(w *watch) client.Ending {
	endsContext := g.oneIn("cancel-do", 2) // The release must ignore the context.
	isRequested := false
	w.onRequest = func() {
		isRequested = true
		if endsContext {
			g.end(g.doContext)
		}
	}
	ending, returned := g.leave()

	// Close may have ended the callback or the I/O loop already. Another release may also have ended the grant.
	if w.result.Kind != demux.EffectComplete && g.closeCalled.IsZero() && g.releases == 1 {
		g.fail("Do does not release the lock and wait for the result after its function ends",
			g.describeDo(isRequested))
		return g.releaseUnchecked() // The workload still needs the lock released, and no release has failed.
	}
	if !returned {
		return g.endingAfterPanic(w)
	}
	if ending != client.NotEnded && (g.doSpan.began > 0 || g.releases == 1) {
		g.checkSpan(&g.doSpan, endingNames[ending])
	}
	return ending
}

// describeDo says how the callback ended, and what Do did instead of completing its release.
func (g *grant) describeDo(isRequested bool) string {
	text := "the function " + g.bodyEnd.text
	if err := g.doContext.Err(); err != nil {
		text += fmt.Sprintf(", the context ended with %q", err)
	}
	if isRequested {
		return text + ", and Do did not wait for its release"
	}
	return text + ", and Do sent no release; the release in the trace is the guest's own"
}

// releaseDirectly calls Release. It returns the Ending, and the outcome of Release's error or OutcomeNone. w must be
// watching the grant.
func (g *grant) releaseDirectly(ctx context.Context, w *watch) (ending client.Ending, failure trace.Outcome) {
	s := span{key: g.Key()}
	g.drawPanic(&s)
	base := g.drawContext(ctx)
	defer base.cancel()
	base.expires = g.oneIn("expiring", 2) // The workload gives no deadline to a release.
	ctx = s.attach(base, "release")

	wasDone := isOver(ctx)
	isLate := g.expectBy(ctx)
	var err error
	returned := false
	func() {
		defer recoverOwnPanic()
		g.noteRelease()
		ending, err = g.Release(ctx)
		returned = true
	}()
	if isLate() && !wasDone {
		g.fail("Release keeps waiting after its context is done", ending, err)
	}

	switch {
	case !returned:
		return g.endingAfterPanic(w), trace.OutcomeNone
	case (err == nil) != (ending != client.NotEnded):
		g.fail("Release must return either an Ending or an error", ending, err)
		return client.NotEnded, trace.Failed
	case err == nil:
		if s.began > 0 || g.releases == 1 && g.doSpan.began == 0 { // A grant that has ended needs no request.
			g.checkSpan(&s, endingNames[ending])
		}
		return ending, trace.OutcomeNone
	}

	failure = g.checkError(ctx, "release", g.Key(), err)
	g.checkSpan(&s, outcomeNames[failure])
	switch {
	case g.traced && s.err != err:
		g.fail("Release returns another error than Options.Trace got", err, s.err)
	case errors.Is(err, client.ErrClosed):
	case w.result.Kind != demux.EffectComplete:
		g.fail("Release returns while the core still has its call", err)
	case w.cancelled < w.calls: // The context may not have been the reason.
	case wasDone || ctx.Err() == nil:
		g.fail("Release gives up although its context did not end during the call", err)
	default:
		g.checkContextError(ctx, err)
	}
	return client.NotEnded, failure
}

// endingAfterPanic returns the result of a release whose caller never saw it. It never sends another release.
func (g *grant) endingAfterPanic(w *watch) client.Ending {
	answeredNow := endsGrant(w.result.Outcome)
	answeredEarlier := !g.monitor.granted[g.id()] // A cancelled release continues in the background.
	if answeredNow || answeredEarlier {
		return g.releaseUnchecked()
	}
	return client.NotEnded
}

// releaseUnchecked calls Release without faults, only to learn how the grant ends.
func (g *grant) releaseUnchecked() client.Ending {
	ending, _ := g.Release((&span{key: g.Key()}).attach(context.Background(), "release"))
	return ending
}
