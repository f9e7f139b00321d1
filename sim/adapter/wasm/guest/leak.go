package guest

import (
	"fmt"
	"runtime"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/leak"
)

// What a client may keep for each unit of its load (see stock.load), and in bytes for each call that it has had, such
// as the owner of an acquire.
const (
	goroutinesPerLoad = 2
	bytesPerLoad      = 1 << 10
	bytesPerCall      = 16
)

// The unexplained growth that is a leak.
const (
	leakedGoroutines = 6
	leakedBytes      = 8 << 10
)

// Measuring the heap takes two collections. It begins after this many calls or dials, since fewer hardly leak enough.
const (
	heapAfterCalls = 128
	heapAfterDials = 12
)

// A stock looks for what piles up while a client runs; see [Client.CheckLeaks].
type stock struct {
	calls     int             // calls so far
	callsMax  int             // the most that were in progress at once
	keys      map[string]bool // those of all acquires
	unsettled int             // grants for which no release has been answered

	rested     bool  // the simulator has asked for a measurement, which is still to be taken
	collected  bool  // a measurement has run the garbage collector
	latest     usage // at the latest rest
	goroutines gauge
	heap       gauge
}

// A usage is what a client has done up to a rest. Each field is at least what it was at the rest before.
type usage struct {
	calls, dials int
	load         int
	addrs        int // that the client has dialed
	conns        int // that were up at a rest
}

func (u usage) String() string { return fmt.Sprintf("%d dials and %d calls", u.dials, u.calls) }

// A gauge follows one resource of a client.
type gauge struct {
	leak.Growth
	first       usage // at the first measurement
	firstAmount int   // zero until then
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

// takeStock measures a client that has rested, and ends the run if it has grown from rest to rest.
func (p *process) takeStock() {
	s := &p.stock
	before := s.latest
	now := usage{
		calls: s.calls, dials: int(p.env.lastConn), addrs: len(p.env.dialed),
		load: max(before.load, p.load()), conns: max(before.conns, len(p.env.conns)),
	}
	s.latest = now

	s.goroutines.Allow(goroutinesPerLoad * (now.load - before.load))
	if now.conns > before.conns { // a connection may need any number of goroutines
		s.goroutines.Excuse()
	}
	if note := s.goroutines.measure(now, runtime.NumGoroutine(), leakedGoroutines, "goroutines"); note != "" {
		sendStacks(allStacksMax)
		abort(adapter.PropertyLeak, "goroutines", note)
	}

	s.heap.Allow(bytesPerLoad*(now.load-before.load) + bytesPerCall*(now.calls-before.calls))
	if now.conns > before.conns || now.addrs > before.addrs { // each may need buffers of any size
		s.heap.Excuse()
	}
	if now.calls < heapAfterCalls && now.dials < heapAfterDials {
		return
	}
	s.collected = true
	if note := s.heap.measure(now, liveBytes(), leakedBytes+p.client.History, "bytes of live heap"); note != "" {
		abort(adapter.PropertyLeak, "memory", note)
	}
}

// measure records a positive amount. It describes the leak if the unexplained growth has reached limit, and otherwise
// returns "".
func (g *gauge) measure(now usage, amount, limit int, unit string) string {
	if g.firstAmount == 0 {
		g.first, g.firstAmount = now, amount
	}
	if g.Measure(amount) < limit {
		return ""
	}
	return fmt.Sprintf("the idle client keeps growing: from %d %s after %v, to %d after %v",
		g.firstAmount, unit, g.first, amount, now)
}

// liveBytes returns the size of all reachable objects.
func liveBytes() int {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its objects through one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}
