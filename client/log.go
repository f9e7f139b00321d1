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
	began  demux.Time          // when a call first had to wait; Never while the client has been idle
	leader string              // the node that last served the client, or ""
	logged map[failureKey]bool // the failures that were already logged
	warned bool                // the outage itself was logged
}

func newOutage(leader string) *outage {
	return &outage{began: demux.Never, leader: leader, logged: map[failureKey]bool{}}
}

// logFailure logs that c has ended with c.failure, which is of the given kind.
func (l *loop) logFailure(c *conn, kind failureKey) {
	level := c.failure.level
	if kind.why == demux.ReasonCancel { // The leader took the request, and it was the caller who gave up.
		l.endOutage()
	}
	if l.outage == nil {
		l.outage = newOutage(c.addr)
	}

	isRepeat := l.outage.logged[kind]
	if kind.why != demux.ReasonCancel && kind.why != demux.ReasonShut {
		l.outage.logged[kind] = true
	}
	switch {
	case isRepeat:
		level = slog.LevelDebug
	case c.addr == l.outage.leader && mayBeDown(kind.why): // A restart is an ordinary reason for a new leader.
		level = slog.LevelInfo
	}
	l.log.Log(context.Background(), level, "connection ended", "addr", c.addr, "generation", c.gen,
		"error", c.failure.text)

	if isRepeat && kind.why != demux.ReasonMoved { // A redirect may well lead to a working leader.
		l.warnOfLongOutage()
	}
}

// mayBeDown reports whether a connection can end for the given reason because its node is not running.
func mayBeDown(why demux.Reason) bool {
	return why == demux.ReasonNone || why == demux.ReasonDial || why == demux.ReasonLost
}

// warnOfLongOutage logs a warning, once, if the outage began at least ConnectTimeout ago.
//
// It is called only when a failure repeats or a call gives up. The outage's age alone proves nothing, because the
// client may have been idle for most of that time.
func (l *loop) warnOfLongOutage() {
	o := l.outage
	if o == nil || o.warned {
		return
	}
	age := time.Duration(l.now() - o.began)
	if f := l.explain(); f != nil && age >= l.opts.ConnectTimeout {
		o.warned = true
		l.log.Warn("leader unavailable", "for", age, "error", f.text)
	}
}

// endOutageIfStable ends the outage once the current connection has stayed up for ConnectTimeout after its handshake.
// Usually a reply ends the outage first, but an acquire can wait for hours. The handshake alone is not enough, because
// a broken leader can pass it and then fail every request (rule proven).
func (l *loop) endOutageIfStable() {
	if l.outage == nil || !l.core.HandshakeDone() {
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
