package guest

import (
	"cmp"
	"fmt"
	"runtime"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/leak"
)

const (
	goroutinesPerLoad = 2 // what a client may keep for each unit of its load; see process.load
	leakedGoroutines  = 6 // the unexplained growth that is a leak
)

// A stock looks for what piles up while a client runs; see [Client.CheckLeaks].
type stock struct {
	calls     int             // calls so far
	callsMax  int             // the most that were in progress at once
	keys      map[string]bool // those of all acquires
	unsettled int             // grants for which no release has been answered

	rested     bool  // the simulator has asked for a count of the goroutines, which is still to be taken
	latest     usage // at the latest rest
	first      usage // at the first rest
	goroutines leak.Growth
}

// A usage is what a client has at a rest, and what it has done up to then.
type usage struct {
	goroutines   int
	calls, dials int
	load         int // the highest at any rest so far
	conns        int // the most that were up at any rest so far
}

func (u usage) String() string {
	return fmt.Sprintf("%d goroutines after %d dials and %d calls", u.goroutines, u.dials, u.calls)
}

// load counts the things for which a correct client may keep something for good: a worker or a slot for each
// concurrent call, an entry for each key and each address, and a watcher for each grant that may still be held.
func (p *process) load() int {
	return p.stock.callsMax + len(p.stock.keys) + len(p.env.dialed) + p.stock.unsettled
}

// checkSockets ends the run if the client leaves sockets behind.
func (p *process) checkSockets() {
	if f := p.env.sockets.Check(p.env.uptime(), p.stock.callsMax, len(p.env.Addrs)); f != nil {
		abort(f.Property, f.Site, f.Notes[0])
	}
}

// takeStock counts the goroutines of a client that has rested, and ends the run if they have grown from rest to rest.
func (p *process) takeStock() {
	s := &p.stock
	before := s.latest
	now := usage{
		goroutines: runtime.NumGoroutine(), calls: s.calls, dials: int(p.env.lastConn),
		load: max(before.load, p.load()), conns: max(before.conns, len(p.env.conns)),
	}
	s.latest = now
	s.first = cmp.Or(s.first, now)

	s.goroutines.Allow(goroutinesPerLoad * (now.load - before.load))
	if now.conns > before.conns { // a connection may need any number of goroutines
		s.goroutines.Excuse()
	}
	if s.goroutines.Measure(now.goroutines) >= leakedGoroutines {
		sendStacks(allStacksMax)
		abort(adapter.PropertyLeak, "goroutines",
			fmt.Sprintf("the idle client keeps growing: from %v, to %v", s.first, now))
	}
}
