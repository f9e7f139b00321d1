package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
)

// A leaseCheck follows one call to Do from its grant to its return, and checks what Do promises about the lease.
type leaseCheck struct {
	*acquire
	grant *grant
	inner context.Context // the function's context
	watch *watch
	stop  func() // stops the watch

	deadline time.Time // of inner

	// Do must tell its function to stop at some time in this range, even if the caller's context has ended before.
	stopLeast, stopMost time.Time
}

// beginLease checks the context that Do passes to its function. Call it when the function begins.
func (a *acquire) beginLease(g *grant, inner context.Context) *leaseCheck {
	k := &leaseCheck{acquire: a, grant: g, inner: inner}
	k.watch, k.stop = a.monitor.watch(g.id())

	// The attempt began before it reached the core. The grant reached Do after the core produced it, and before now.
	k.stopLeast, k.stopMost = k.stopAt(a.attempts.began, a.result.at), k.stopAt(a.attempts.reached, time.Now())
	least, most := k.stopLeast, k.stopMost
	if outer, ok := a.ctx.Deadline(); ok {
		least, most = earlier(least, outer), earlier(most, outer)
	}
	var ok bool
	if k.deadline, ok = inner.Deadline(); !ok || k.deadline.Before(least) || k.deadline.After(most) {
		a.fail("the deadline of Do's function is neither the lease less its margin nor an earlier one of its caller",
			fmt.Sprintf("the lease is %v, and the deadline is in %v (set: %t); expected %v to %v",
				g.Lease(), time.Until(k.deadline), ok, time.Until(least), time.Until(most)))
	}
	if stop := g.Deadline(); stop.Before(k.stopLeast) || stop.After(k.stopMost) || stop.Before(k.deadline) {
		a.fail("Grant.Deadline is not when Do stops its function", fmt.Sprint("it is in ", time.Until(stop)))
	}
	k.checkContext()
	return k
}

// stopAt returns the deadline that Do documents for an acquire that began and ended at the given times. The result
// never decreases as either time increases.
func (k *leaseCheck) stopAt(asked, arrived time.Time) time.Time {
	lease := k.grant.Lease()
	return arrived.Add(lease*999/1000 - min(arrived.Sub(asked), k.core.Grace, lease/10))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// checkContext verifies, while the function runs, that its context has ended if and only if it has a reason to.
func (k *leaseCheck) checkContext() {
	outer, isOuterSet := k.ctx.Deadline()
	hasExpired := !time.Now().Before(k.deadline) && (!isOuterSet || outer.After(k.deadline))
	mustEnd := hasExpired || k.ctx.Err() != nil
	if mustEnd {
		select { // The goroutine that ends the context may not have run yet.
		case <-k.inner.Done():
		case <-time.After(time.Millisecond):
		}
	}

	switch cause := context.Cause(k.inner); {
	case k.inner.Value(spanKey("acquire")) != &k.span:
		k.fail("the context of Do's function lacks its caller's values")
	case cause == nil && mustEnd:
		k.fail("the context of Do's function outlasts the lease or its caller's context", k.ctx.Err())
	case cause == nil:
	case cause == client.ErrLeaseExpired && time.Now().Before(k.deadline),
		cause != client.ErrLeaseExpired && k.ctx.Err() == nil:
		k.fail("the context of Do's function ends early or with the wrong cause", cause)
	}
}

// checkReturn checks the results of Do, given the error that its function returned.
func (k *leaseCheck) checkReturn(ending client.Ending, err, bodyErr error) {
	reportsLoss := errors.Is(err, client.ErrLeaseExpired)
	switch lasted, isKnown := k.hasLasted(ending); {
	case err != bodyErr && (!reportsLoss || bodyErr != nil && !errors.Is(err, bodyErr)):
		k.fail("Do does not end as its function did", fmt.Sprint("Do returns ", err))
	case k.inner.Err() == nil:
		k.fail("the context of Do's function outlasts Do")
	case isKnown && lasted && reportsLoss:
		k.fail("Do reports a lock as lost that was held for long enough", k.describe(ending))
	case isKnown && !lasted && !reportsLoss:
		k.fail("Do does not report that the lock may have been lost", k.describe(ending))
	}
}

// hasLasted reports whether the function ended or released the lock before its deadline, and the client knows that the
// lock was held until then. isKnown is false if we cannot tell when the client read its clock, or which reply it saw.
func (k *leaseCheck) hasLasted(ending client.Ending) (lasted, isKnown bool) {
	released := k.grant.releasedAt
	if !released.Before(k.stopMost) {
		return false, true
	}
	if k.wasDelayedSince(released) {
		released = time.Now()
	}
	wasHeld, isKnown := k.wasHeld(ending)
	return wasHeld, isKnown && (!wasHeld || released.Before(k.stopLeast))
}

// wasHeld is like hasLasted, but disregards the function's deadline.
func (k *leaseCheck) wasHeld(ending client.Ending) (held, isKnown bool) {
	if ending == client.Released {
		return true, true
	}

	began, released, w := k.attempts.began, k.grant.releasedAt, k.watch
	isWithinLease := func(t time.Time) bool {
		elapsed := max(t.Sub(began), t.Round(0).Sub(began.Round(0))) // The wall clock can jump.
		return 1000*elapsed < 999*k.grant.Lease()
	}
	held = isWithinLease(released) && (ending != client.Lost || !isWithinLease(w.firstReply))
	sawOurReply := w.firstReply.Equal(w.lastReply) && w.firstReply.IsZero() == (ending == client.NotEnded)
	return held, sawOurReply && began.Equal(k.attempts.reached) && !k.wasDelayedSince(released)
}

func (k *leaseCheck) describe(ending client.Ending) string {
	began := k.attempts.began
	return fmt.Sprintf("the lease is %v, or %v if the service's clock is fast; counted from the start of its "+
		"attempt, the function had to stop after %v and was done with the lock after %v, and Do returns %v after %v",
		k.grant.Lease(), k.grant.Lease()*999/1000, k.stopMost.Sub(began), k.grant.releasedAt.Sub(began), ending,
		time.Since(began))
}
