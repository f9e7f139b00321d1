package client

import (
	"context"
	"log/slog"
	"time"

	"ticketing/client/demux"
)

// An outage is what the log remembers about the time since a leader last served the client. It lets the log report
// each problem once, however long the outage lasts. Every client starts in one, because it has yet to find the leader.
type outage struct {
	leader string              // the node that last served the client, or ""
	logged map[failureKey]bool // the failures that were already logged
	warned bool                // the outage itself was logged
	clock  outageClock

	overdueAt demux.Time // when a connection first ended after an overdue reply, or demux.Never
}

func newOutage(leader string) *outage {
	return &outage{leader: leader, logged: map[failureKey]bool{}, overdueAt: demux.Never}
}

// An outageClock measures for how long calls have been waiting for a connection to the leader. A release that has
// outlived its call counts as a call.
type outageClock struct {
	age     time.Duration
	at      demux.Time // when age was last advanced
	started bool       // a call has had to wait
	waiting bool       // a call is waiting now
}

// advance moves the clock to now, and records whether a call is waiting from now on.
//
// The client cannot tell whether the service works while no call is waiting, so such a gap counts only up to gapMax.
// Frequent calls with short deadlines then add up to an outage, but two elections an hour apart do not.
func (c *outageClock) advance(now demux.Time, waiting bool, gapMax time.Duration) {
	switch passed := time.Duration(now - c.at); {
	case c.waiting:
		c.age += passed
	case !waiting:
		return // The gap goes on.
	case c.started:
		c.age += min(passed, gapMax)
	}
	c.at, c.started, c.waiting = now, true, waiting
}

// advanceOutage brings the outage's clock up to date, if there is an outage.
func (l *loop) advanceOutage(now demux.Time) {
	if l.outage != nil {
		l.outage.clock.advance(now, l.hasWork() && !l.core.HandshakeDone(), l.opts.ConnectTimeout/4)
	}
}

// logFailure logs that c has ended with c.failure, which is of the given kind.
func (l *loop) logFailure(c *conn, kind failureKey) {
	if l.outage == nil {
		l.outage = newOutage(c.addr)
	}
	o := l.outage
	isRepeat := o.logged[kind]

	level := c.failure.level
	switch {
	case isRepeat:
		level = slog.LevelDebug
	case c.addr == o.leader && mayBeDown(kind.why): // A restart is an ordinary reason for a new leader.
		level = slog.LevelInfo
	}
	l.log.Log(context.Background(), level, "connection ended", "addr", c.addr, "generation", c.gen,
		"error", c.failure.text)

	if kind.why == demux.ReasonShut || kind.why == demux.ReasonCancel && !c.hadOverdue {
		o.clock = outageClock{} // Restart the clock: we closed this connection, which says nothing about the service.
		return
	}
	if c.hadOverdue {
		l.countOverdue(c)
	}
	o.logged[kind] = true
	if isRepeat || kind.why != demux.ReasonMoved { // A first redirect usually leads to a working leader.
		l.warnOfLongOutage()
	}
}

// countOverdue adds the time that c has wasted to the outage's clock. c has just ended, after an overdue reply.
//
// The clock stops at each handshake, because a call may then be queued for a held lock. If replies are overdue on two
// connections and none arrives in between, that time was part of the outage after all.
func (l *loop) countOverdue(c *conn) {
	o, now := l.outage, l.now()
	wasStable := time.Duration(c.readAt-c.handshakeAt) >= l.opts.ConnectTimeout
	wentSilent := c.readAt < c.overdueAt
	if wasStable && wentSilent {
		// The node answered heartbeats until the connection died, so this failure is unrelated to any earlier one.
		o.clock, o.overdueAt = outageClock{}, now
	}
	o.overdueAt = min(o.overdueAt, now)
	o.clock.age = max(o.clock.age, time.Duration(now-o.overdueAt))
}

// mayBeDown reports whether a connection can end for the given reason because its node is not running.
func mayBeDown(why demux.Reason) bool {
	return why == demux.ReasonNone || why == demux.ReasonDial || why == demux.ReasonLost
}

// warnOfLongOutage logs a warning, once, if the outage has lasted for ConnectTimeout. It is called when a connection or
// a call has just failed, which shows that the outage is not over.
func (l *loop) warnOfLongOutage() {
	l.advanceOutage(l.now())
	o := l.outage
	if o == nil || o.warned || o.clock.age < l.opts.ConnectTimeout {
		return
	}

	f := l.explain()
	if l.core.SecretRefused() {
		f = l.refusal
	}
	if f != nil {
		o.warned = true
		l.log.Warn("leader unavailable", "error", f.text)
	}
}

// endOutageIfStable ends the outage once the current connection has stayed up for ConnectTimeout after its handshake.
// Usually a reply ends the outage first, but an acquire can wait for hours. The handshake alone is not enough, because
// a broken leader can pass it and then fail every request (rule proven).
//
// Once a reply has been overdue, only a reply ends the outage. If the leader answers no request, each connection stays
// up until its own reply is overdue, which can take longer than ConnectTimeout.
func (l *loop) endOutageIfStable() {
	if l.outage == nil || !l.core.HandshakeDone() {
		return
	}
	if l.outage.overdueAt != demux.Never || l.current.hadOverdue {
		return
	}
	if time.Duration(l.now()-l.current.handshakeAt) >= l.opts.ConnectTimeout {
		l.endOutage()
	}
}

// endOutage records that the current connection's node serves the client, and logs it if a problem was logged.
func (l *loop) endOutage() {
	if o := l.outage; o != nil && (o.warned || len(o.logged) > 0) {
		l.log.Info("leader available", "addr", l.current.addr)
	}
	l.outage = nil
}
