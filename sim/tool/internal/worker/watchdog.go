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
)

// The limits of a worker process, besides watchdog.stepCPU. They leave room for a hard linearizability check.
const (
	stackMax     = 4 << 20  // an endless recursion must reach it well before stepCPU
	stepHeapMax  = 64 << 20 // growth of the heap in one step of the client
	heapMax      = 1 << 30
	pollInterval = 50 * time.Millisecond
)

// simulatorCPU limits the simulator's time between two calls of the client. Only tests change it.
var simulatorCPU = 30 * time.Second

// The exit statuses of a worker process that has exceeded a limit.
const (
	exitLimitExceeded    = 124 // a limit of memory, or of the client's time
	exitSimulatorTimeout = 125 // simulatorCPU
)

// An activity is what the goroutine that runs the jobs is doing.
type activity uint64

const (
	idle activity = iota
	inSimulator
	inClient
	numActivities
)

// A watchdog ends a worker process whose job exceeds a limit. The goroutine that runs the jobs announces each activity
// that it begins, and the watchdog looks every pollInterval whether the same one is still going on.
type watchdog struct {
	stepCPU     time.Duration // the CPU time that one step of the client may take
	stackHeader string        // how a dump of all stacks introduces the goroutine that runs the jobs: "goroutine 1 "
	extraHeap   atomic.Uint64 // bytes that the job may use beyond heapMax

	// current is the activity that is going on, together with its serial number: serial*numActivities + activity. The
	// serial number tells one long step of the client from many short ones. Both are in one word so that they
	// change together, without a lock.
	current atomic.Uint64
	serial  uint64 // the number of activities so far; only the goroutine that runs the jobs uses it
}

// start makes w watch the calling goroutine.
func (w *watchdog) start() {
	w.stackHeader, _, _ = strings.Cut(string(debug.Stack()), "[")
	go w.enforceLimits()
}

// begin announces that the previous activity has ended and a begins. The limits apply to each activity by itself.
func (w *watchdog) begin(a activity) {
	w.serial++
	w.current.Store(w.serial*uint64(numActivities) + uint64(a))
}

// allowExtraHeap lets the heap exceed heapMax by the given number of bytes. It never lowers the allowance.
func (w *watchdog) allowExtraHeap(bytes uint64) {
	w.extraHeap.Store(max(w.extraHeap.Load(), bytes))
}

// enforceLimits runs for ever. If an activity takes too much time or memory, it ends the process.
func (w *watchdog) enforceLimits() {
	var (
		cpuBefore time.Duration // the CPU time of the process at the previous tick

		timed       uint64        // the value of w.current for the activity that is being timed
		spent       time.Duration // the time that it has taken
		heapAtStart uint64        // the size of the heap at the first tick that saw it
	)
	for range time.Tick(pollInterval) {
		// Only a search raises GOMAXPROCS above 1. Its goroutines all use CPU time, and the watched one is charged an
		// equal share.
		cpu := cpuTime()
		used := (cpu - cpuBefore) / time.Duration(runtime.GOMAXPROCS(0))
		cpuBefore = cpu

		heap := heapBytes()
		current := w.current.Load()
		exceeded := heap > heapMax+w.extraHeap.Load()

		switch doing := activity(current) % numActivities; {
		case doing == idle:
			continue
		case current != timed: // The job has moved on since the previous tick.
			timed, spent, heapAtStart = current, 0, heap
		case doing == inSimulator:
			if waitsForSearchers.MatchString(w.stack()) { // One of them may be in a deadlock, which uses no CPU time.
				used = pollInterval
			}
			spent += used
			if spent > simulatorCPU {
				w.exit(exitSimulatorTimeout)
			}
		case doing == inClient:
			stack := w.stack()
			if stack == "" {
				exitAfterGoexit()
			}
			// A deadlock uses no CPU time, so charge it the time that has passed. But a print blocks too, for as long
			// as the parent does not read, for example because its own output goes to a pager.
			if blockedState.MatchString(stack) && !isStdoutFull() {
				used = pollInterval
			}
			spent += used
			exceeded = exceeded || spent > w.stepCPU || heap > heapAtStart+stepHeapMax
		}
		if exceeded {
			w.exit(exitLimitExceeded)
		}
	}
}

// exit prints the stack of the goroutine that runs the jobs, and ends the process with the given status. The report
// imitates a fatal error of the Go runtime, so that cutCrashReport tells it from what the client has printed.
func (w *watchdog) exit(status int) {
	fmt.Fprintf(os.Stderr, "fatal error: limit exceeded\n\n%s\n\n", w.stack())
	os.Exit(status)
}

// exitAfterGoexit ends the process after the client has ended the goroutine that runs the jobs, with runtime.Goexit.
// The parent would otherwise wait for a reply for ever. The message and the status imitate a fatal error of the Go
// runtime, so that newCrash takes the reason from them.
func exitAfterGoexit() {
	fmt.Fprintln(os.Stderr, "fatal error: runtime.Goexit")
	os.Exit(exitFatal)
}

// blockedState matches the stack of a goroutine that is waiting for something.
var blockedState = regexp.MustCompile(`^goroutine .*\[(chan |select|sleep|sync\.|IO wait|syscall)`)

// waitsForSearchers matches the stack of the first goroutine of a search while it waits for the others to return. The
// simulator's other waits are no sign of a hang: it may be writing to a parent that has been suspended, for example.
var waitsForSearchers = regexp.MustCompile(`^goroutine .*\[sync\.WaitGroup\.Wait`)

// stack returns the stack of the goroutine that runs the jobs, or "" if that has ended.
func (w *watchdog) stack() string {
	dump := make([]byte, crashReportMax) // The parent keeps no more than this of what the process prints.
	dump = dump[:runtime.Stack(dump, true)]
	for s := range strings.SplitSeq(string(dump), "\n\n") {
		if strings.HasPrefix(s, w.stackHeader) {
			return s
		}
	}
	return ""
}

// heapBytes returns the size of the objects on the heap, including garbage that has not been freed yet.
func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
