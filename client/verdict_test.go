package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"ticketing/client"
)

// What the package documentation promises to a user of the default options.
const (
	pileSize      = 32                     // this many unanswered cancelled acquires are a pile-up
	pileHoldsBack = 250 * time.Millisecond // how long a pile-up can delay other acquires
	closeWaits    = time.Second
	closeWaitsMax = 10 * time.Second // if its context has a later deadline, or its queue is moving
	grantAwaited  = closeWaits / 3   // how long Close waits for the next grant of a moving queue
	releaseGoesOn = 30 * time.Second // after the end of the lease
)

// A verdict judges one process of a finished program.
type verdict struct {
	*program
	*process
	t *testing.T

	slack     time.Duration // enough for a request that needs a new connection
	recovered time.Duration // when the process first got a lock that it asked for after the outage
	holders   map[uint64]*use
}

func (p *program) judge(t *testing.T) {
	for _, c := range p.processes {
		v := verdict{p, c, t, 12*p.delay + 20*time.Millisecond, never, map[uint64]*use{}}
		for _, u := range c.uses {
			if u.token != 0 {
				v.holders[u.token] = u
				if u.began > p.outage.to {
					v.recovered = min(v.recovered, u.answered)
				}
			}
		}

		for _, u := range c.uses {
			v.judgeAcquire(u)
			if u.viaDo && u.token != 0 {
				v.judgeFunction(u)
			}
		}
		var locks []*ticket
		for _, k := range p.grants {
			if k.link.client == c.id && k.key != "connect" {
				locks = append(locks, k)
				v.judgeLock(k)
			}
		}
		v.judgeClose(locks)
	}
}

func (v *verdict) fail(harm string, evidence any) {
	v.t.Helper()
	const rerun = "go test ./client -run TestPrograms -count 10 -program-seeds 1 -program-first"
	v.t.Errorf("%s: %s\n\tlatency %v; %v\n\t%v\n\trerun: %s %d",
		harm, evidence, v.delay, &v.outage, v.process, rerun, v.seed)
}

func (o *outage) String() string {
	if o.begin == nil {
		return "no outage"
	}
	return fmt.Sprintf("%s from %v to %v", o.name, o.from, o.to)
}

func (c *process) String() string {
	return fmt.Sprintf("process %d called Close at %v, with timeout %v, and got at %v: %v",
		c.id, c.closing, c.patience, c.closed, c.closeErr)
}

func (u *use) String() string {
	s := fmt.Sprintf("%q with %+v, called at %v, answered at %v", u.key, u.options, u.began, u.answered)
	if u.token != 0 {
		s += fmt.Sprint(", finished at ", u.finished)
	}
	return fmt.Sprintf("%s: %v", s, u.err)
}

func (k *ticket) String() string {
	return fmt.Sprintf("%q, granted at %v for %v, freed at %v; its connection was closed at %v",
		k.key, k.answered, k.lease, k.freed, k.link.closed)
}

// mayBeCutOff reports whether the process may have had no working connection, because of the outage, in an interval.
// The outage is felt one latency early, by the messages that are then on their way.
func (v *verdict) mayBeCutOff(from, to time.Duration) bool {
	return to >= v.outage.from-v.delay && from <= v.recovered || v.meetsAftermath(from, to)
}

// meetsOutage is like mayBeCutOff, but gives the client only a limited time to find the service again.
func (v *verdict) meetsOutage(from, to time.Duration) bool {
	return v.mayBeCutOff(from, to) && from <= v.outage.to+v.outage.recovery || v.meetsAftermath(from, to)
}

// meetsAftermath reports whether, in an interval, the process gave up a connection whose node had read an acquire late
// because of the outage. The node then ends that acquire's wait late too, which no client can tell from a lost request.
func (v *verdict) meetsAftermath(from, to time.Duration) bool {
	return v.outage.name == "silence" && slices.ContainsFunc(v.links, func(l *link) bool {
		isLate := func(k *ticket) bool {
			return v.outage.from-v.delay <= k.sent && k.sent < v.outage.to && l.closed <= k.answered+v.delay
		}
		return l.client == v.id && from <= l.closed+v.slack && l.closed <= to && slices.ContainsFunc(l.tickets, isLate)
	})
}

// hangUps returns the number of the process's callers that abandoned an acquire in an interval.
func (v *verdict) hangUps(from, to time.Duration) (n int) {
	for _, u := range v.uses {
		isAbandoned := errors.Is(u.err, client.ErrIndeterminate) && errors.Is(u.err, context.Canceled)
		if isAbandoned && from <= u.answered && u.answered <= to {
			n++
		}
	}
	return n
}

// isPiledUp reports whether enough acquires were abandoned, and enough unanswered, for a pile-up at the given time.
func (v *verdict) isPiledUp(at time.Duration) bool {
	return slices.ContainsFunc(v.links, func(l *link) bool {
		unanswered := 0
		for _, k := range l.tickets {
			if k.sent <= at && at <= k.answered+v.delay {
				unanswered++
			}
		}
		return l.client == v.id && at <= l.closed && unanswered >= pileSize && v.hangUps(l.opened, at) >= pileSize
	})
}

func (v *verdict) judgeAcquire(u *use) {
	took := u.answered - u.began
	ends := min(u.hangUp, u.began+u.timeout)
	if v.signals {
		ends = min(ends, max(u.began, v.closing))
	}
	if u.answered > ends {
		v.fail("a call outlasted its context", u)
	}

	switch {
	case u.foundHeld():
		if u.isFree || took < min(u.options.Wait, u.timeout/2) {
			v.fail("a call gave up on the lock too soon", u)
		}
	case u.token != 0, u.answered >= min(ends, v.closing), v.meetsOutage(u.began, u.answered):
	case errors.Is(u.err, client.ErrBusy) && !u.viaRetry:
	case !u.isFree && errors.Is(u.err, client.ErrIndeterminate) && v.isPiledUp(u.answered):
	default:
		v.fail("a call that nobody cancelled failed", u)
	}

	isRetried := u.viaRetry && u.answered >= v.busyFrom && u.began <= v.busyFrom+busyFor
	if !u.isFree || took <= v.slack || isRetried || v.mayBeCutOff(u.began, u.answered) {
		return
	}
	if took > v.slack+pileHoldsBack || !v.isPiledUp(u.began) {
		v.fail("a call for a free key was delayed", u)
	}
}

func (v *verdict) judgeFunction(u *use) {
	k := v.grants[u.token]
	isTold := u.stopped != never
	switch {
	case k.expired && k.freed <= min(u.stopped, u.finished-u.windingDown):
		v.fail("a function was not told to stop before its lease ended", u)
	case k.expired && k.freed <= u.finished && u.err == nil:
		v.fail("Do returned nil, although the lease ended first", u)
	case isTold && !errors.Is(u.err, client.ErrLeaseExpired):
		v.fail("Do did not report that its function was stopped", u)
	case u.finished-u.answered > k.lease*85/100:
	case isTold:
		v.fail("a function was stopped with much of its lease left", u)
	case errors.Is(u.err, client.ErrLeaseExpired) && u.finished-u.began > k.lease*99/100 && v.losesReleaseReply(u):
		// The acquire queued for so long that only the release's reply could have shown that the lock was still held.
	case u.err != nil && u.finished+v.slack < v.closing && !v.meetsOutage(u.finished, u.finished+v.slack):
		v.fail("a function that fitted its lease failed", u)
	}
}

// losesReleaseReply reports whether the close after a pile-up came while u's release was waiting for its reply.
func (v *verdict) losesReleaseReply(u *use) bool {
	return slices.ContainsFunc(v.links, func(l *link) bool {
		return l.client == v.id && u.finished <= l.closed && l.closed <= u.finished+2*v.delay && v.isPiledUp(l.closed)
	})
}

// isUnseen reports whether the connection ended before k's grant could arrive. No client can release such a lock.
func (v *verdict) isUnseen(k *ticket) bool {
	return v.holders[k.token] == nil && min(k.link.closed, k.link.cut) <= k.answered+v.delay
}

// unwantedAt returns the time from which no caller needed the lock k.
func (v *verdict) unwantedAt(k *ticket) time.Duration {
	if u := v.holders[k.token]; u != nil {
		return u.finished
	}
	return k.answered + v.delay
}

func (v *verdict) judgeLock(k *ticket) {
	if v.isUnseen(k) {
		v.judgeUnseen(k)
		return
	}

	unwanted := v.unwantedAt(k)
	due := unwanted + v.slack
	if v.mayBeCutOff(unwanted, due) {
		due = max(unwanted, v.outage.to) + v.outage.recovery
	}
	leaseEnd := k.answered + k.lease
	if k.freed > v.closed && v.closeErr == nil && leaseEnd > v.closed {
		v.fail("Close returned nil, and left a lock held", k)
	}

	// Close waits longer for Do than for a grant from Acquire, which its holder may be leaving to expire.
	waits := closeWaits
	if u := v.holders[k.token]; u != nil && u.viaDo {
		waits = min(max(waits, v.patience-closeWaits), closeWaitsMax)
	}
	switch {
	case k.freed <= due:
	case due >= v.closing+waits: // The process did not leave enough time, and was told so.
	case due >= max(leaseEnd, unwanted)+releaseGoesOn: // A new leader restarted a lease that was long over.
	case due >= v.closed && v.closed >= leaseEnd: // A new leader restarted a lease that was over at Close.
	default:
		v.fail("a lock stayed held", k)
	}
}

// judgeUnseen judges the end of a connection that lost k's grant.
func (v *verdict) judgeUnseen(k *ticket) {
	switch at := min(k.link.closed, k.link.cut); {
	case v.meetsOutage(at, at):
	case !k.queued:
		v.fail("the client hung up on the grant of a free lock", k)
	case v.missesMoment(k, at):
		v.fail("Close hung up on the next grant of a moving queue", k)
	case v.isPiledUp(at):
	case v.hangUps(k.link.opened, at) > 0 && v.hangUps(at-time.Second, at) == 0 && at < v.closing:
		// The client withdrew acquires that were abandoned long ago. judgeAcquire notices if that hit a caller.
	case at >= v.closing+closeWaits:
		// The process had to exit with an acquire still queued, whose caller was told that it is indeterminate.
	default:
		v.fail("the client hung up on a grant", k)
	}
}

// lastLateGrant returns when the process last read a grant that matches and that no caller received, during Close and
// no later than the given time. It returns -never if there was none.
func (v *verdict) lastLateGrant(by time.Duration, matches func(*ticket) bool) time.Duration {
	last := -never
	for _, k := range v.grants {
		read := k.answered + v.delay
		if k.link.client == v.id && v.holders[k.token] == nil && v.closing <= read && read <= by && matches(k) {
			last = max(last, read)
		}
	}
	return last
}

// closeLimit returns the time beyond which no queue can keep Close waiting.
func (v *verdict) closeLimit() time.Duration {
	if v.patience == 0 {
		return v.closing + closeWaitsMax
	}
	return v.closing + min(v.patience-grantAwaited, closeWaitsMax)
}

// missesMoment reports whether Close, which lost k's grant by closing at the given time, had just seen k's queue move
// and still did not close at the safest moment: when its latest release had passed the lock on. With several moving
// queues, no moment is safe for all.
func (v *verdict) missesMoment(k *ticket, at time.Duration) bool {
	previous := v.lastLateGrant(at-1, func(other *ticket) bool { return other.key == k.key })
	safest := previous + 2*v.delay // when the reply to the previous grant's release arrives
	isOnlyQueue := v.lastLateGrant(at, func(other *ticket) bool { return other.key != k.key }) < previous
	isSafest := safest < at && at <= safest+time.Millisecond
	return isOnlyQueue && !isSafest && at < min(previous+grantAwaited, v.closeLimit())
}

func (v *verdict) judgeClose(locks []*ticket) {
	if v.closeErr != nil && !errors.Is(v.closeErr, client.ErrUnreleased) {
		v.fail("Close did not say whether it left a lock held", v.closeErr)
	}

	lastGrant := v.lastLateGrant(v.closed, func(*ticket) bool { return true })
	needed, isLeft := max(v.closing+closeWaits, lastGrant+grantAwaited), false
	for _, k := range locks {
		if v.isUnseen(k) {
			isLeft = isLeft || k.answered+v.delay == v.closed // The client may have read it at the last instant.
			continue
		}
		u, unwanted := v.holders[k.token], v.unwantedAt(k)
		if v.patience != 0 && (u == nil || u.viaDo || unwanted <= v.closed) {
			needed = max(needed, unwanted)
		}
		// A reply that the outage destroyed leaves the client in doubt.
		isInDoubt := v.mayBeCutOff(unwanted, v.closed)
		if isInDoubt && v.patience != 0 && unwanted <= v.closed {
			needed = never
		}
		isLeft = isLeft || isInDoubt || max(unwanted+v.delay, k.freed)+v.delay >= v.closed
	}
	if v.closed > min(needed, v.closing+closeWaitsMax)+v.slack {
		v.fail("Close took too long", v.closed-v.closing)
	}
	if v.closeErr != nil && !isLeft {
		v.fail("Close reported a lock, although all were free", v.closeErr)
	}
}
