package apptest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"
)

// An injection is a fault in progress. World.mu must be held for all its methods.
type injection struct {
	*World
	p      *Process
	at     point
	random *rand.Rand
}

func (in injection) begin(k kind) {
	in.nemesis.active++
	switch k {
	case overtake:
		in.pause(in.awaitOvertaker)
	case pause:
		in.pause(func() { in.await(in.length(), in.p.hasCrashed) })
	case crash:
		in.crash()
	case lostReply, slowReply:
		in.holdReplies(k == lostReply)
	case partition:
		in.partition()
	case leaderChange, outage:
		in.changeLeader(k == outage)
	case overload:
		in.overload()
	}
}

func (in injection) end() {
	in.nemesis.active--
	in.nemesis.quietSince = time.Now()
	in.changed.Broadcast()
}

// proceed runs the rest of the fault in the background, with World.mu held.
func (in injection) proceed(rest func()) {
	in.spawn(func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		defer in.end()
		rest()
	})
}

// sleep waits for d, unless the run stops first.
func (in injection) sleep(d time.Duration) { in.await(d, in.isStopped) }

func (in injection) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(in.random.Int64N(int64(d)))
}

// lag draws a delay that lets a fault begin before, during or after the request that its point starts.
func (in injection) lag() time.Duration { return in.upTo(2 * linkLatency) }

// length draws how long a fault lasts. Half of the lengths follow the lease. The others follow the client's timeouts,
// which are seconds however long the lease is.
func (in injection) length() time.Duration {
	if in.random.IntN(2) == 0 {
		return in.upTo(cmp.Or(in.lease, 2*time.Second) / 2 << in.random.IntN(4))
	}
	return in.upTo(100 * time.Millisecond << in.random.IntN(10))
}

// announce adds a fault's beginning to the timeline.
func (in injection) announce(format string, args ...any) {
	in.note(in.event(faultLine), "fault: "+fmt.Sprintf(format, args...))
}

// conclude adds a fault's end to the timeline.
func (in injection) conclude(format string, args ...any) {
	in.note(in.event(repairLine), fmt.Sprintf(format, args...))
}

func (in injection) event(r role) event {
	e := event{key: in.at.name}
	if in.at.stage == beforeCall || in.at.stage == afterCall {
		e = in.p.event(in.at.name)
	}
	e.role = r
	return e
}

// crash kills the process, and later starts its successor.
func (in injection) crash() {
	p := in.p
	disconnect := func() {
		if p.link != nil {
			p.link.Reset()
		}
	}
	if p.hasReturned {
		in.unfinished++
	}
	p.kill()
	if in.random.IntN(2) == 0 {
		in.announce("%s crashes %v", p.name, in.at)
		disconnect()
	} else {
		in.announce("%s crashes %v, and its connection stays open", p.name, in.at)
	}

	in.proceed(func() {
		in.sleep(in.length())
		disconnect()
		if !in.isStopped() {
			in.conclude("%s restarts", p.name)
			p.restart()
		}
	})
}

// holdReplies keeps the service's replies from the process, and then delivers or loses them.
func (in injection) holdReplies(loses bool) {
	p, link := in.p, in.p.link
	p.hasLinkFault = true
	link.Hold(false, true)
	in.announce("replies stop reaching %s %v", p.name, in.at)

	length := in.length()
	if loses && in.random.IntN(2) == 0 {
		length = in.lag()
	}
	in.proceed(func() {
		in.sleep(length)
		p.hasLinkFault = false
		if loses || p.hasCrashed() {
			in.conclude("the replies to %s are lost, and their connection breaks", p.name)
			link.Reset()
		} else {
			in.conclude("replies reach %s again, late", p.name)
			link.Hold(false, false)
		}
	})
}

// partition cuts the process off from the service, but not from the store.
func (in injection) partition() {
	p := in.p
	p.hasLinkFault = true
	in.proceed(func() {
		in.sleep(in.lag())
		in.announce("%s is cut off from the lock service", p.name)
		p.isPartitioned = true
		link := p.link
		if link != nil {
			link.Hold(true, true)
		}

		in.sleep(in.length())
		in.conclude("%s's partition ends", p.name)
		p.isPartitioned, p.hasLinkFault = false, false
		switch {
		case link == nil:
		case in.options.NoPauses || p.hasCrashed() || in.random.IntN(2) == 0: // Resuming can deliver a late grant.
			link.Reset()
		default:
			link.Hold(false, false)
		}
	})
}

// unlocked runs f without World.mu, as the server's methods require.
func (in injection) unlocked(f func()) {
	in.mu.Unlock()
	defer in.mu.Lock()
	f()
}

// changeLeader elects another node, immediately or after an outage.
func (in injection) changeLeader(hasOutage bool) {
	n := &in.nemesis
	n.isElecting = true
	in.proceed(func() {
		in.sleep(in.lag())
		if hasOutage {
			in.announce("the lock service loses its leader")
			in.unlocked(func() { in.server.SetLeader(-1) })
			in.sleep(in.length())
			in.conclude("the lock service has a leader again")
		} else {
			in.announce("the lock service changes its leader")
		}

		next := (n.leader + 1 + in.random.IntN(nodes-1)) % nodes
		in.unlocked(func() { in.server.SetLeader(next) })
		n.leader, n.isElecting = next, false
	})
}

// overload makes the service refuse every acquire as busy.
func (in injection) overload() {
	in.nemesis.isFull = true
	in.announce("the lock service is busy")
	in.proceed(func() {
		in.unlocked(func() { in.server.SetFull(true) })
		in.sleep(in.length())
		in.conclude("the lock service accepts acquires again")
		in.unlocked(func() { in.server.SetFull(false) })
		in.nemesis.isFull = false
	})
}
