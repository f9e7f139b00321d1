package apptest

import (
	"maps"
	"slices"
	"time"
)

// pause stalls the goroutine that reached the point until wait returns. It stands for a frozen process, and equally for
// a request or a reply that is delayed on its way. The process's other goroutines go on. World.mu must be held.
func (in injection) pause(wait func()) {
	defer in.end()
	p := in.p
	in.announce("%s pauses %v", p.name, in.at)
	wait()
	p.wait(in.upTo(requestLatency))
	if !p.hasCrashed() {
		in.conclude("%s resumes", p.name)
	}
}

// An overtaking is a pause that ends among the first store calls of the lock's next holder. A pause of random length
// would almost never end there, and that is where a missing or incomplete fence does its harm.
type overtaking struct {
	paused *Process
	keys   map[string]int // the locks that the process held when it paused
	next   *Process       // the next holder, once there is one
	calls  int            // store calls that the next holder has made
}

// awaitOvertaker waits until another caller has got the paused one's lock and made a few store calls. It gives up if
// nobody comes.
func (in injection) awaitOvertaker() {
	n, p := &in.nemesis, in.p
	o := &overtaking{paused: p, keys: maps.Clone(p.held)}
	n.overtakes = append(n.overtakes, o)
	defer func() {
		n.overtakes = slices.DeleteFunc(n.overtakes, func(other *overtaking) bool { return other == o })
	}()

	// A job that runs every hour can be overtaken only by the next hour's.
	var period time.Duration
	for key := range o.keys {
		period = max(period, n.demand[key].longestGap)
	}
	in.await(period+3*in.lease+5*time.Second, func() bool { return o.next != nil || p.hasCrashed() })

	calls := [...]int{0, 0, 1, 1, 1, 1, 2, 2, 3, 6}[in.random.IntN(10)]
	in.await(in.lease, func() bool { return o.next == nil || o.calls >= calls || p.hasCrashed() })
}

// isOvertakenBy reports whether a new grant of key takes the paused goroutine's lock. If its process held several
// locks, it is unknown which belongs to that goroutine, but the other goroutines release theirs.
func (o *overtaking) isOvertakenBy(key string) bool {
	if o.keys[key] == 0 {
		return false
	}
	for other := range o.keys {
		if o.paused.held[other] > 0 && o.paused.held[key] == 0 {
			return false
		}
	}
	return true
}

// noteGrant tells the paused holders that p was granted key. w.mu must be held.
func (w *World) noteGrant(p *Process, key string) {
	for _, o := range w.nemesis.overtakes {
		if !o.isOvertakenBy(key) {
			continue
		}
		if o.next == nil {
			w.count(&w.result.overtaken)
		}
		o.next = p
		w.changed.Broadcast()
	}
}

// noteCall tells the paused holders that a store call by p took effect. w.mu must be held.
func (w *World) noteCall(p *Process) {
	for _, o := range w.nemesis.overtakes {
		if o.next == p {
			o.calls++
			w.changed.Broadcast()
		}
	}
}

// A demand describes how often the processes ask for a lock.
type demand struct {
	latest     time.Time
	longestGap time.Duration
}

// noteDemand records an acquire of key. w.mu must be held.
func (w *World) noteDemand(key string) {
	d, ok := w.nemesis.demand[key]
	if ok {
		d.longestGap = max(d.longestGap, time.Since(d.latest))
	}
	d.latest = time.Now()
	w.nemesis.demand[key] = d
}
