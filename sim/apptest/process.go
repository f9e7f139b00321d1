package apptest

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"runtime"
	"runtime/pprof"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// ErrCrashed is returned by [Process.Call] once its process has crashed or the run is over.
var ErrCrashed = errors.New("apptest: the process has crashed")

// A Process is one instance of your program, with a real client of its own.
type Process struct {
	*client.Client

	world  *World
	id     uint64
	name   string
	salt   uint64          // makes this process's draws its own
	ctx    context.Context // ends when the process crashes
	cancel context.CancelCauseFunc

	// World.mu guards the remaining fields.
	restart       func()           // starts the process's successor; nil if the process must not crash
	hasReturned   bool             // its main has returned
	crashedAt     time.Time        // zero until it crashes
	held          map[string]int   // for each key, the grants that its callers have received and not released
	lastReleased  string           // a key
	requests      int              // calls to the client in progress
	link          *clienttest.Link // the client's latest connection, or nil
	hasLinkFault  bool
	isPartitioned bool
}

// The longest latencies. A request reaches the store within the margin between a grant's deadline and the end of its
// lease, which is at least 1 ms. Without pauses, a call that begins in time therefore takes effect under the lock.
const (
	linkLatency    = time.Millisecond
	requestLatency = 900 * time.Microsecond
	replyLatency   = 10 * time.Millisecond
	localLatency   = 50 * time.Microsecond // only orders what would otherwise happen in the same instant
)

// Call stands for one request to your fake store: it waits, runs effect, waits again, and returns effect's error. A
// pause or a crash can come before or after effect. Effects that do not block never overlap, so they need no mutex. The
// name labels the call in the timeline.
func (p *Process) Call(name string, effect func() error) error {
	if !p.beginCall(name) {
		return ErrCrashed
	}
	err := effect()
	if !p.endCall(name, err) {
		return ErrCrashed
	}
	return err
}

// beginCall takes a request to the store. It reports false if the process crashes first.
func (p *Process) beginCall(name string) bool {
	w := p.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.reach(point{beforeCall, name}, requestLatency); p.hasCrashed() {
		return false
	}
	w.count(&w.result.calls)
	w.note(p.event(name), p.name+" calls "+quote(name))
	return true
}

// endCall takes the store's reply back. It reports false if the process crashes first.
func (p *Process) endCall(name string, err error) bool {
	w := p.world
	if err != nil {
		text := p.name + "'s call fails: " + err.Error()
		w.withLock(func() { w.note(p.event(name), text) })
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteCall(p)
	p.reach(point{afterCall, name}, replyLatency)
	return !p.hasCrashed()
}

// start runs main in a new process. w.mu must be held.
func (w *World) start(name string, o client.Options, main func(context.Context, *Process) error) {
	p := w.newProcess(name, o)
	p.restart = func() { w.start(name, o, main) }
	w.spawn(func() {
		defer w.withLock(func() {
			if !p.hasCrashed() {
				p.hasReturned = true
				w.unfinished--
			}
		})
		pprof.SetGoroutineLabels(p.ctx)
		w.withLock(func() { p.wait(p.draw("start", linkLatency)) })
		w.recorder.guard(name+": ", func() error { return main(p.ctx, p) })
	})
}

// newProcess creates a process, or fails the run and ends the goroutine if o is invalid. w.mu must be held.
func (w *World) newProcess(name string, o client.Options) *Process {
	p := &Process{world: w, id: uint64(len(w.processes)), name: name, held: map[string]int{}}
	p.salt = hash(fmt.Sprint(w.seed, w.starts[name], name))
	p.ctx, p.cancel = context.WithCancelCause(pprof.WithLabels(w.ctx, pprof.Labels(processLabel, fmt.Sprint(p.id))))

	var err error
	if p.Client, err = p.newClient(o); err != nil {
		w.fail(name + ": " + err.Error())
		runtime.Goexit()
	}

	w.starts[name]++
	w.processes = append(w.processes, p)
	if w.isStopped() {
		p.kill()
	}
	return p
}

func hash(text string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(text))
	return h.Sum64()
}

// draw returns a positive duration up to limit. It depends on the purpose and the time, but not on the order in which
// goroutines get here, which the seed does not fix.
func (p *Process) draw(purpose string, limit time.Duration) time.Duration {
	source := rand.NewPCG(p.salt^hash(purpose), uint64(time.Now().UnixNano()))
	return 1 + time.Duration(source.Uint64()%uint64(limit))
}

func (p *Process) hasCrashed() bool { return !p.crashedAt.IsZero() }

// kill cuts p off without a word to the service, and tells its goroutines to stop. World.mu must be held.
func (p *Process) kill() {
	if p.hasCrashed() {
		return
	}
	p.crashedAt = time.Now()
	if p.link != nil {
		p.link.Hold(true, true)
	}
	p.cancel(ErrCrashed)
	p.world.spawn(func() { p.Close(context.Background()) })
	p.world.changed.Broadcast()
}

// reach takes a caller to a point, where it may meet a fault. World.mu must be held, and is released meanwhile.
func (p *Process) reach(at point, latency time.Duration) {
	p.wait(p.draw(at.name, latency))
	p.world.step(p, at)
}

// wait lets at least d pass, and returns at an instant at which no other call to wait returns, so that the callers run
// one at a time. World.mu must be held, and is released meanwhile.
func (p *Process) wait(d time.Duration) {
	w := p.world
	for ; d > 0 || time.Now().Equal(w.lastTurn); d = 0 {
		w.mu.Unlock()
		time.Sleep(max(d, 1))
		w.mu.Lock()
	}
	w.lastTurn = time.Now()
	if !p.hasCrashed() {
		return
	}

	// Go cannot kill a goroutine, and a correct program may retry forever. Each retry therefore takes as long as all
	// earlier ones, and ends the goroutine once nothing can depend on it.
	w.await(time.Since(p.crashedAt), func() bool { return w.isGone })
	if w.isGone {
		runtime.Goexit()
	}
}

// event returns a timeline event about a store call. It names the lock that the process holds or last held, unless it
// holds several.
func (p *Process) event(call string) event {
	e := event{call: call}
	switch len(p.held) {
	case 0:
		e.key = p.lastReleased
	case 1:
		for key := range p.held {
			e.key = key
		}
	}
	return e
}
