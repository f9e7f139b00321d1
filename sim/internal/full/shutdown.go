package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ticketing/client/demux"
)

// A shutdown is what the monitor knows about Close. Its times are on the core's clock.
type shutdown struct {
	callers []closeCaller // the calls to Close that may start the shutdown
	onBegin func()        // called when the core receives InputClose

	began, completed bool
	graceEnd         demux.Time // when Close stops waiting for acquires, and for grants from Acquire
	limit            demux.Time // when Close stops waiting for releases and for Do
	queueLimit       demux.Time // when Close stops waiting for a moving queue
	queueEnds        demux.Time // the latest time until which the replies so far let it wait for that queue
	movedAt          time.Time  // when queueEnds was last set
	abandoned        bool       // the core has completed it with a nonzero Effect.Unreleased
}

// A closeCaller is the context of a call to Close.
type closeCaller struct {
	ctx     context.Context
	wasDone bool // on entry
}

// mayPass reports whether Close may tell the core that the deadline is left from now, or that there is none.
func (c closeCaller) mayPass(left time.Duration, isSet bool) bool {
	deadline, ok := c.ctx.Deadline()
	if !isSet {
		return !ok || isOver(c.ctx)
	}
	return ok && !c.wasDone && left == time.Until(deadline)
}

// closeWait returns how long Close may wait if the deadline of its context is left from now.
func closeWait(o *demux.Options, left time.Duration) time.Duration {
	return max(o.CloseGrace, min(left-o.CloseGrace/3, o.ConnectTimeout))
}

// beginShutdown checks that InputClose carries the deadline of a call to Close, and derives the shutdown's limits.
func (m *monitor) beginShutdown(s *step) {
	d, left := &m.shutdown, time.Duration(s.in.Deadline-s.now)
	d.began, s.closing = true, true
	d.graceEnd = s.now + demux.Time(m.options.CloseGrace)
	d.limit = s.now + demux.Time(closeWait(m.options, left))
	d.queueLimit = d.limit
	if s.in.Deadline == 0 {
		d.queueLimit = s.now + demux.Time(m.options.ConnectTimeout)
	}
	d.onBegin()

	isSource := func(c closeCaller) bool { return c.mayPass(left, s.in.Deadline != 0) }
	isStale := time.Now().Equal(m.env.Resumed()) // The I/O loop may have slept since it read its clock.
	if !slices.ContainsFunc(d.callers, isSource) && (!isStale || s.in.Deadline == 0) {
		m.failClose("the core does not get the deadline of Close's context",
			fmt.Sprintf("it got a deadline in %v (set: %t)", left, s.in.Deadline != 0))
	}
}

// checkShutdown checks the state of the shutdown after a step.
func (m *monitor) checkShutdown(s *step) {
	if !s.closing || m.shutdown.completed {
		return
	}
	if i := slices.IndexFunc(s.effects, func(e demux.Effect) bool { return e.Outcome == demux.Closed }); i >= 0 {
		m.shutdown.completed, m.shutdown.abandoned = true, s.effects[i].Unreleased > 0
		m.checkWaited(s.now)
		m.checkUnreleased(s.now, s.effects[i].Unreleased)
		return
	}

	// Any reply may have been a late grant. The policy checks know which replies count, and bound the wait exactly.
	if d := &m.shutdown; s.in.Kind == demux.InputReceived && m.sizes.Acquires+m.sizes.Lane > 0 {
		d.queueEnds, d.movedAt = min(s.now+demux.Time(m.options.CloseGrace/3), d.queueLimit), time.Now()
	}

	// A core that has stopped waiting needs no timer while its last connections end.
	mayHaveStopped := len(m.conns) > 0 && (m.latest.closed || m.latest.ended)
	until := m.waitsUntil(s.now)
	if m.sizes.Acquires+m.sizes.Lane > 0 {
		until = max(until, m.shutdown.queueEnds)
	}
	if m.deadline > until && !mayHaveStopped {
		m.failClose("Close waits for longer than it may", m.sizes,
			fmt.Sprintf("it must stop in %v, but its timer fires in %v",
				time.Duration(until-s.now), time.Duration(m.deadline-s.now)))
	}
}

// waitsUntil returns when Close must stop waiting if nothing else happens, unless its queue is moving.
func (m *monitor) waitsUntil(now demux.Time) demux.Time {
	d, sizes, until := &m.shutdown, m.sizes, now
	if sizes.Releases+sizes.Background+sizes.Lane > 0 {
		return d.limit
	}
	for _, k := range m.ledger.locks {
		if k.promises > 0 {
			return d.limit
		}
		until = max(until, k.heldUntil)
	}
	if sizes.Acquires > 0 {
		return d.graceEnd
	}
	return min(until, d.graceEnd)
}

// dropRelease records a release that was accepted but got no reply, and checks that Close did not cut it short.
func (m *monitor) dropRelease(s *step, id grantID) {
	m.ledger.drop(s, id)

	mayHaveExpired := s.now-m.ledger.lock(id).asked >= demux.Time(m.options.LaneTimeout)
	if s.closing && s.now < m.shutdown.limit && !mayHaveExpired {
		m.failRelease(id, "Close gives up a release too soon",
			fmt.Sprint("time left: ", time.Duration(m.shutdown.limit-s.now)))
	}
}

// checkUnreleased checks the number of locks that the core reports at the end of the shutdown.
func (m *monitor) checkUnreleased(now demux.Time, n int) {
	must, may := m.ledger.left(now)
	if n < len(must) {
		m.failClose("Close reports fewer locks than it gives up on", fmt.Sprintf("it reports %d of %v", n, must))
	}
	if n > len(may) && m.ledger.unseenUntil <= now {
		m.failClose("Close reports more locks than it may have left held", fmt.Sprintf("it reports %d of %v", n, may))
	}
}

// checkWaited verifies that a shutdown that ends now has waited long enough for the locks that callers still hold.
func (m *monitor) checkWaited(now demux.Time) {
	until, holder := demux.Time(0), "the holder of a grant from Acquire"
	for _, k := range m.ledger.locks {
		if k.promises > 0 {
			until, holder = m.shutdown.limit, "a running Do"
		} else if m.ledger.isHeld(k, now) {
			until = max(until, m.shutdown.graceEnd)
		}
	}
	if now < until {
		m.failClose("Close does not wait long enough for a caller to release its lock",
			fmt.Sprintf("it could have waited another %v for %s", time.Duration(until-now), holder))
	}
}

// failClose reports that Close broke a promise of its documentation.
func (m *monitor) failClose(problem string, details ...any) {
	failAbout(m.env, closing, problem, details...)
}
