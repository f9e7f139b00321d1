package apptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client/clienttest"
)

// runSeed runs the program under the seed's own faults.
func (s subject) runSeed() result {
	return s.runUnder(nemesis{planner: newPlanner(s.seed, s.options.NoPauses)})
}

// run runs the program under the given faults, which must be ordered by step.
func (s subject) run(faults []fault) result {
	return s.runUnder(nemesis{pending: slices.Clone(faults)})
}

// runUnder runs the program in a bubble of its own. Meanwhile it watches from outside for a clock that has stopped.
func (s subject) runUnder(n nemesis) result {
	n.demand = map[string]demand{}
	w := &World{options: s.options, seed: s.seed, nemesis: n, starts: map[string]int{}, grants: map[uint64]grant{}}
	w.changed.L = &w.mu
	w.result.timeline.events = make([]event, 0, 256)

	bubble, done := make(chan string, 1), make(chan struct{})
	// The label is inherited by the program's goroutines, and names the seed if one of them crashes the test binary.
	go pprof.Do(context.Background(), pprof.Labels("seed", fmt.Sprint(s.seed)), func(labelled context.Context) {
		defer close(done)
		defer ignoreLeak()
		synctest.Test(s.t, func(t *testing.T) {
			bubble <- currentGoroutine().bubble
			w.live(labelled, t, s.program)
		})
	})
	stuck := watch(<-bubble, done)

	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.result
	w.result = result{} // A goroutine that the program leaks keeps w alive.
	if stuck != "" {
		r.failure, r.isStuck = cmp.Or(r.failure, stuck), true
	}
	return r
}

// ignoreLeak recovers from synctest's panic about goroutines that never end. They are no fault of the program, because
// a real process would take them with it when it exits or crashes.
func ignoreLeak() {
	if v := recover(); v != nil && !strings.HasPrefix(fmt.Sprint(v), "deadlock: ") {
		panic(v)
	}
}

// live is the bubble's main goroutine. It starts the program, enforces the limit, and tears the world down.
func (w *World) live(ctx context.Context, t *testing.T, program func(*World) error) {
	w.recorder = &recorder{TB: t, world: w}
	w.TB, w.began = w.recorder, time.Now()
	w.ctx, w.cancel = context.WithCancel(ctx)
	// Both ways for a new leader to treat leases are allowed (a-lease).
	w.server = clienttest.New(clienttest.Options{Nodes: nodes, PreserveLeases: w.seed%2 == 1, Observe: w.observe})
	defer w.server.Close()

	w.mu.Lock()
	defer w.mu.Unlock()
	w.nemesis.quietSince = w.began
	hasReturned := false
	w.spawn(func() {
		defer w.withLock(func() { hasReturned = true })
		defer w.recorder.cleanUp()
		defer w.withLock(w.stop)
		w.recorder.guard("", func() error { return cmp.Or(program(w), w.checkStarted()) })
	})

	for !w.isStopped() && w.timeLeft() > 0 {
		w.await(w.timeLeft(), w.isStopped)
	}
	if w.isStopped() {
		w.await(w.limit(), func() bool { return hasReturned })
	}
	if !hasReturned && w.result.failure == "" {
		w.failAtLimit()
	}
	w.result.isSkipped = t.Skipped()
	w.drain()
}

// checkStarted returns an error if no time has passed since the first call to Go, so that no main has begun.
func (w *World) checkStarted() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Now().Equal(w.firstGo) {
		return errors.New("the program returned before its processes began; call World.Wait, or sleep while they run")
	}
	return nil
}

// failAtLimit fails the run with the places at which its goroutines wait. w.mu must be held.
func (w *World) failAtLimit() {
	w.mu.Unlock()
	time.Sleep(time.Nanosecond) // The goroutines that woke with this one block again.
	places := describe(goroutinesOf(currentGoroutine().bubble, allGoroutines()))
	w.mu.Lock()
	w.fail(fmt.Sprintf("the program is still running after %v without a fault:\n%s"+
		"if it needs longer, raise Options.Limit; if its processes never return, sleep instead of calling Wait",
		w.limit(), places))
}

func (w *World) withLock(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// limit returns how long the program may run without a fault.
func (w *World) limit() time.Duration {
	return min(cmp.Or(w.options.Limit, 10*time.Minute+20*w.lease), forever/10)
}

// timeLeft returns how long it will be at least until the program outlasts the limit.
func (w *World) timeLeft() time.Duration {
	if w.nemesis.active > 0 {
		return w.limit()
	}
	return w.limit() - time.Since(w.nemesis.quietSince)
}

// windDown is how long the goroutines of a stopped run have to notice that their contexts are done.
const windDown = 10 * time.Second

// drain lets the goroutines of a stopped run end, because the bubble's clock stops with its main goroutine, and those
// that remain then stay in memory. w.mu must be held.
func (w *World) drain() {
	never := func() bool { return false }
	w.await(windDown, never)
	w.isGone = true
	w.changed.Broadcast()
	w.await(max(w.limit(), time.Hour), func() bool { return w.goroutines == 0 })
	w.await(windDown, never)
}
