package apptest

import (
	"slices"
	"strings"
	"time"
)

// The watchdog samples the goroutines at this interval of real time. It goes by their states and not by the elapsed
// time, because the machine may be slow, or a debugger may have stopped the process.
var sampleInterval = 500 * time.Millisecond

// How many equal samples in a row show that the clock has stopped. Real I/O gets longer, because it may be slow.
const (
	samplesForMutex = 3
	samplesForOther = 10
)

const (
	mutexAdvice = "the simulated clock cannot advance while a goroutine waits for a mutex\n" +
		"do not hold a contended mutex or sync.Once across Call, a lock request or a sleep\n" +
		"unlock it first, or replace it with a channel of capacity 1, created inside the program\n"
	otherAdvice = "the simulated clock cannot advance while a goroutine waits for something outside the run\n" +
		"replace real I/O with fakes, such as httptest.NewTestServer, and create all channels and contexts inside\n"
)

// watch waits until done is closed, and returns "". If the bubble's clock stops first, it returns the explanation.
func watch(bubble string, done <-chan struct{}) string {
	var previous []goroutine
	for equal := 0; ; {
		select {
		case <-done:
			return ""
		case <-time.After(sampleInterval):
		}

		all := allGoroutines()
		inside := goroutinesOf(bubble, all)
		// Even a goroutine outside the bubble may hold a mutex that the program needs, and be about to unlock it.
		if slices.ContainsFunc(all, goroutine.isRunning) || !slices.Equal(inside, previous) {
			equal = 0
		}
		equal, previous = equal+1, inside

		blockers := slices.DeleteFunc(slices.Clone(inside), goroutine.isDurable)
		switch {
		case equal >= samplesForMutex && slices.ContainsFunc(blockers, goroutine.awaitsMutex):
			return mutexAdvice + "waiting:\n" + describe(blockers) + "the others, of which one may hold the mutex:\n" +
				describe(slices.DeleteFunc(inside, goroutine.awaitsMutex))
		case equal >= samplesForOther && len(blockers) > 0:
			return otherAdvice + describe(blockers)
		}
	}
}

// isRunning reports whether g will go on by itself. A stack dump omits the garbage collector's own goroutines, so one
// that waits for the collector counts too.
func (g goroutine) isRunning() bool {
	state := strings.TrimSuffix(g.state, " (scan)")
	return state == "running" || state == "runnable" || state == "preempted" || strings.HasPrefix(state, "GC assist")
}

func (g goroutine) isDurable() bool   { return strings.HasSuffix(g.state, "(durable)") }
func (g goroutine) awaitsMutex() bool { return strings.Contains(g.state, "Mutex.") }
