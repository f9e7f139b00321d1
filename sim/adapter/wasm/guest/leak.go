package guest

import (
	"cmp"
	"fmt"
	"runtime"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/leak"
)

const (
	goroutinesPerLoad = 2 // goroutines a client may keep per unit of load; see process.load
	leakedGoroutines  = 6 // unexplained growth by this many goroutines counts as a leak
)

// A leakDetector detects resources that accumulate while a client runs; see [Client.CheckLeaks].
type leakDetector struct {
	calls     int             // calls so far
	callsMax  int             // peak number of concurrent calls
	keys      map[string]bool // every key requested so far
	unsettled int             // grants that have not yet received a release reply

	idle       bool  // an idle period just ended, so a goroutine count is due
	latest     usage // usage in the latest idle period
	first      usage // usage in the first idle period
	goroutines leak.Growth
}

// A usage records a client's resource use during an idle period and its total activity up to that point.
type usage struct {
	goroutines   int
	calls, dials int
	load         int // highest load in any idle period so far
	conns        int // most live connections in any idle period so far
}

func (u usage) String() string {
	return fmt.Sprintf("%d goroutines after %d dials and %d calls", u.goroutines, u.dials, u.calls)
}

// load estimates how many resources a correct client may need to keep, even when idle. For example, a client may keep a
// worker for each concurrent call, an entry for each key and address, and a watcher for each unreleased grant.
func (p *process) load() int {
	return p.leaks.callsMax + len(p.leaks.keys) + len(p.env.dialed) + p.leaks.unsettled
}

// checkSockets fails the run if the client is leaking sockets.
func (p *process) checkSockets() {
	if f := p.env.sockets.Check(p.env.uptime(), p.leaks.callsMax, len(p.env.Addrs)); f != nil {
		abort(f.Property, f.Site, f.Notes[0])
	}
}

// checkGoroutines counts an idle client's goroutines and fails the run if the count keeps growing across idle periods.
func (p *process) checkGoroutines() {
	s := &p.leaks
	before := s.latest
	now := usage{
		goroutines: runtime.NumGoroutine(), calls: s.calls, dials: int(p.env.lastConn),
		load: max(before.load, p.load()), conns: max(before.conns, len(p.env.conns)),
	}
	s.latest = now
	s.first = cmp.Or(s.first, now)

	s.goroutines.Allow(goroutinesPerLoad * (now.load - before.load))
	if now.conns > before.conns { // a connection may need any number of goroutines
		s.goroutines.Exempt()
	}
	if s.goroutines.Measure(now.goroutines) >= leakedGoroutines {
		abort(adapter.PropertyLeak, "goroutines",
			fmt.Sprintf("the idle client keeps growing: from %v to %v", s.first, now))
	}
}
