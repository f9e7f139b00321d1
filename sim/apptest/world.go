package apptest

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/sim/engine/server"
)

// A World is one run: a lock service, and the processes that use it. Use it instead of the test's t, also with testify.
// Its log lines appear in the timeline. The run ends with its first failure or when the program returns, and all its
// processes then crash.
type World struct {
	testing.TB

	recorder *recorder // the value of TB
	options  Options
	seed     uint64
	began    time.Time
	ctx      context.Context // ends when the run stops
	cancel   func()

	// The server calls observe with its own lock held, so its methods must not be called with mu held.
	server *clienttest.Server

	mu      sync.Mutex
	changed sync.Cond // signaled when something that await can wait for may have happened
	result  result
	nemesis nemesis

	processes  []*Process       // indexed by ID, including crashed ones
	starts     map[string]int   // number of processes with each name
	grants     map[uint64]grant // the locks that the service regards as held, by token
	lease      time.Duration    // the longest so far
	firstGo    time.Time        // when Go was first called
	lastTurn   time.Time        // see Process.wait
	unfinished int              // calls to Go whose main has not returned without a crash
	goroutines int              // running goroutines that spawn started
	isGone     bool             // the run is over, and its goroutines have had time to return
}

// A grant is a held lock, as the service sees it.
type grant struct {
	key    string
	holder *Process
}

const nodes = 3

// forever is a timeout that no run reaches.
const forever = 100 * 365 * 24 * time.Hour

// Go starts a process that runs main, whose error fails the seed. A crash cuts the process off, cancels ctx, ignores
// its further errors, and later runs main again in a new Process. Go replaces the client's Addrs, Dial, Secret and TLS.
func (w *World) Go(name string, o client.Options, main func(ctx context.Context, p *Process) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unfinished++
	w.firstGo = cmp.Or(w.firstGo, time.Now())
	w.start(name, o, main)
}

// NewProcess returns a process that never crashes, for use by the program's own goroutines.
func (w *World) NewProcess(name string, o client.Options) *Process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newProcess(name, o)
}

// Wait waits until every main passed to Go has returned without a crash.
func (w *World) Wait() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.await(forever, func() bool { return w.unfinished == 0 || w.isStopped() })
}

// Calm ends the faults, so that a program can check that it recovers. It waits for the faults in progress to end, and
// for the locks that they stranded to expire.
func (w *World) Calm() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nemesis.planner, w.nemesis.pending, w.nemesis.isCalm = nil, nil, true
	w.await(forever, func() bool { return w.nemesis.active == 0 || w.isStopped() })
	w.await(2*linkLatency, w.isStopped) // An acquire that a fault delayed can still strand a lock.

	var stranded []uint64
	for token, g := range w.grants {
		if g.holder.hasCrashed() || g.holder.held[g.key] == 0 {
			stranded = append(stranded, token)
		}
	}
	for _, token := range stranded {
		w.await(forever, func() bool { return w.grants[token] == grant{} || w.isStopped() })
	}
	w.note(event{role: logLine}, "the faults have ended")
}

// await waits until isDone returns true, or for at most the timeout. w.mu must be held, and is released meanwhile.
func (w *World) await(timeout time.Duration, isDone func() bool) {
	if isDone() {
		return
	}
	end := time.Now().Add(timeout)
	defer time.AfterFunc(timeout, w.wake).Stop()
	for !isDone() && time.Now().Before(end) {
		w.changed.Wait()
	}
}

func (w *World) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changed.Broadcast()
}

// spawn runs f in a goroutine that the end of the run waits for. w.mu must be held.
func (w *World) spawn(f func()) {
	w.goroutines++
	go func() {
		defer func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.goroutines--
			w.changed.Broadcast()
		}()
		f()
	}()
}

func (w *World) isStopped() bool { return w.ctx.Err() != nil }

// stop ends the faults, the timeline and every process. w.mu must be held.
func (w *World) stop() {
	for _, p := range w.processes {
		p.kill()
	}
	w.cancel()
	w.changed.Broadcast()
}

// fail records the run's first failure, and stops the run. w.mu must be held.
func (w *World) fail(text string) {
	w.result.failure = cmp.Or(w.result.failure, text)
	w.stop()
}

// note adds e to the timeline, with the given text. w.mu must be held.
func (w *World) note(e event, text string) {
	if !w.isStopped() {
		e.at, e.text = time.Since(w.began), text
		w.result.timeline.add(e)
	}
}

// count increments one of the result's counts. w.mu must be held.
func (w *World) count(n *int) {
	if !w.nemesis.isCalm && !w.isStopped() {
		*n++
	}
}

// observe follows the service's grants.
func (w *World) observe(e *server.Event, key string) {
	if e.Kind != server.EventGranted && e.Kind != server.EventFreed {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	if e.Kind == server.EventGranted {
		p := w.processes[e.Owner>>ownerBits]
		w.grants[e.Token] = grant{key, p}
		w.lease = max(w.lease, time.Duration(e.Lease)*time.Millisecond)
		w.count(&w.result.grants)
		w.note(event{key: key, token: e.Token}, p.name+" is granted "+quote(key))
		w.noteGrant(p, key)
		w.step(p, point{atGrant, key})
		return
	}

	holder := w.grants[e.Token].holder
	delete(w.grants, e.Token)
	if e.Released {
		w.note(event{key: key}, holder.name+" releases "+quote(key))
	} else {
		w.count(&w.result.expiries)
		w.note(event{role: expiryLine, key: key}, holder.name+"'s lease of "+quote(key)+" expires")
	}
	if w.nemesis.isCalm {
		w.changed.Broadcast()
	}
}
