package demux

import (
	"slices"

	"ticketing/client/wire"
)

// lane holds the releases of orphans, which are grants that no caller is waiting for (rules orphan, lane). It has its
// own capacity, and its entries outlive the connection on which the grant arrived.
type lane struct {
	entries []orphan // in order of arrival
	queued  int      `state:"derived: entries"` // number of entries waiting for a connection
	next    Time     `state:"derived: entries"` // earliest timer of an entry, or Never
}

type orphan struct {
	key    string
	token  uint64
	expiry Time       // the release is not sent from this time on (rule lane-end)
	gen    Generation // the connection that carries the release; zero while queued

	// These are as in request.
	replyBy    Time
	replyLimit Time
	overdue    bool
}

// timer returns when o expires if it is queued, and otherwise when its reply is overdue or missing.
func (o *orphan) timer() Time {
	if o.gen == 0 {
		return o.expiry
	}
	return o.replyBy
}

// add queues the release of an orphan. A full lane drops it.
func (l *lane) add(m *Machine, key string, token uint64) {
	for i := range l.entries {
		if l.entries[i].token == token {
			m.count(probeLaneTwice)
			return
		}
	}
	if len(l.entries) >= m.opts.MaxLane {
		m.count(probeLaneFull)
		m.giveUpRelease()
		return
	}

	expiry := after(m.now, Time(m.opts.LaneTimeout))
	l.entries = append(l.entries, orphan{key: key, token: token, expiry: expiry})
	l.queued++
	l.next = min(l.next, expiry)
}

// recount recomputes queued and next.
func (l *lane) recount() {
	l.queued = 0
	l.next = Never
	for i := range l.entries {
		if l.entries[i].gen == 0 {
			l.queued++
		}
		l.next = min(l.next, l.entries[i].timer())
	}
}

// retain keeps the entries for which keep returns true, in order.
func (l *lane) retain(keep func(o *orphan) bool) {
	kept := l.entries[:0]
	for i := range l.entries {
		if keep(&l.entries[i]) {
			kept = append(kept, l.entries[i])
		}
	}
	l.entries = kept
	l.recount()
}

// expire drops the queued entries that have expired, and handles the replies that are overdue or missing.
func (l *lane) expire(m *Machine) {
	if l.next > m.now {
		return
	}

	missing := false
	l.retain(func(o *orphan) bool {
		switch {
		case o.timer() > m.now:
		case o.gen == 0:
			m.count(probeLaneEndQueued)
			m.giveUpRelease()
			return false
		case o.overdue && m.awaitedUntil(o.replyLimit) > m.now:
			o.replyBy = m.awaitedUntil(o.replyLimit)
		case o.overdue:
			missing = true
		default:
			m.count(probeOverdueLane)
			o.overdue = true
			o.replyLimit = m.replyLimit()
			o.replyBy = m.overdue()
		}
		return true
	})
	if missing {
		m.closeCurrent(ReasonDeadline)
	}
}

// endConnection requeues the unexpired entries that connection gen carried.
func (l *lane) endConnection(m *Machine, gen Generation) {
	if len(l.entries) == 0 {
		return
	}
	l.retain(func(o *orphan) bool {
		switch {
		case o.gen != gen:
			return true
		case o.expiry <= m.now:
			m.count(probeLaneEndCarried)
			m.giveUpRelease()
			return false
		}
		m.count(probeLaneSurvived)
		o.gen = 0
		o.overdue = false
		return true
	})
}

// acknowledge removes the entry that an R or N on connection gen refers to. It reports whether there was one.
func (l *lane) acknowledge(m *Machine, gen Generation, reply *wire.Message) bool {
	for i := range l.entries {
		o := &l.entries[i]
		if o.token != reply.Token || o.gen != gen || o.key != string(reply.Key) {
			continue
		}

		if reply.Op == wire.OpReleased {
			m.count(probeLaneReleased)
		} else {
			m.count(probeLaneNotFound)
		}
		l.entries = slices.Delete(l.entries, i, i+1)

		// The releases of one write share their timer. So this search usually ends at once, and spares a recount for
		// each of thousands of replies.
		if !slices.ContainsFunc(l.entries, func(o orphan) bool { return o.timer() == l.next }) {
			l.recount()
		}
		return true
	}
	return false
}

// flushLane adds the queued entries to the write. It reports whether all of them fit.
func (m *Machine) flushLane(c *conn) bool {
	l := &m.lane
	if l.queued == 0 {
		return true
	}

	defer l.recount()
	for i := range l.entries {
		o := &l.entries[i]
		start := len(c.buf)
		if o.gen != 0 {
			continue
		}
		c.appendRelease(o.key, o.token)
		if !m.fits(c, start) {
			return false
		}
		o.gen = c.gen
		o.replyBy = after(m.now, Time(m.opts.Grace))
	}
	return true
}

func (l *lane) reset() {
	l.entries = l.entries[:0]
	l.queued = 0
	l.next = Never
}

func (l *lane) copyFrom(src *lane) {
	l.entries = append(l.entries[:0], src.entries...)
	l.queued = src.queued
	l.next = src.next
}

// Orphans yields the grants in the lane, in order of arrival.
func (m *Machine) Orphans(yield func(key string, token uint64)) {
	for _, o := range m.lane.entries {
		yield(o.key, o.token)
	}
}
