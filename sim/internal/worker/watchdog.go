package worker

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync/atomic"
	"time"

	"ticketing/sim/internal/tail"
)

// The limits of a worker process, besides watchdog.stepCPU. They leave room for a hard linearizability check.
const (
	stackMax     = 4 << 20  // an endless recursion must reach it well before stepCPU
	stepHeapMax  = 64 << 20 // growth of the heap in one step of the client
	heapMax      = 1 << 30
	simulatorCPU = 30 * time.Second // the simulator's time between two calls of the client
	pollInterval = 50 * time.Millisecond
)

// statusLimit is the exit status of a worker process that has exceeded a limit of time or memory.
const statusLimit = 124

// An activity is what the goroutine that runs the jobs is doing.
type activity uint64

const (
	idle activity = iota
	inSimulator
	inClient
	numActivities
)

// A watchdog ends a worker process whose job exceeds a limit.
type watchdog struct {
	stepCPU   time.Duration // the CPU time that one step of the client may take
	goroutine string        // how the stack of the goroutine that runs the jobs starts
	reports   activity      // the number of its reports, times numActivities
	latest    atomic.Uint64 // that number, plus the latest activity
	extraHeap atomic.Uint64 // bytes that the job may use beyond heapMax
}

// start makes w watch the calling goroutine.
func (w *watchdog) start() {
	w.goroutine, _, _ = strings.Cut(string(debug.Stack()), "[")
	go w.enforceLimits()
}

// report says that an activity begins. Each has its own limits.
func (w *watchdog) report(a activity) {
	w.reports += numActivities
	w.latest.Store(uint64(w.reports + a))
}

// enforceLimits prints the stack and exits if one activity takes too much time or memory.
func (w *watchdog) enforceLimits() {
	var (
		last, heapBefore uint64
		cpu, spent       time.Duration
	)
	for range time.Tick(pollInterval) {
		used := cpuTime() - cpu
		cpu += used
		used /= time.Duration(runtime.GOMAXPROCS(0)) // the share of one of the workers of a search
		heap := heapBytes()
		latest := w.latest.Load()
		exceeded := heap > heapMax+w.extraHeap.Load()

		switch doing := activity(latest) % numActivities; {
		case doing == idle:
			continue
		case latest != last:
			last, heapBefore, spent = latest, heap, 0
		case doing == inSimulator:
			spent += used
			exceeded = exceeded || spent > simulatorCPU
		default:
			if stack := w.stack(); stack == "" {
				fmt.Fprintln(os.Stderr, "fatal error: runtime.Goexit")
				os.Exit(2)
			} else if blockedState.MatchString(stack) { // A deadlock uses no CPU time.
				used = pollInterval
			}
			spent += used
			exceeded = exceeded || spent > w.stepCPU || heap > heapBefore+stepHeapMax
		}
		if exceeded {
			fmt.Fprintf(os.Stderr, "\n\n%s\n", w.stack())
			os.Exit(statusLimit)
		}
	}
}

var blockedState = regexp.MustCompile(`^goroutine .*\[(chan |select|sleep|sync\.|IO wait|syscall)`)

// stack returns the stack of the goroutine that runs the jobs, or "" if that has ended.
func (w *watchdog) stack() string {
	all := make([]byte, tail.Size)
	for s := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if strings.HasPrefix(s, w.goroutine) {
			return s
		}
	}
	return ""
}

func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
