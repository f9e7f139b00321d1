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

// Resource limits for a worker process, in addition to watchdog.stepCPU. They are generous enough for an expensive
// linearizability check.
const (
	stackMax     = 4 << 20  // small enough that infinite recursion overflows well within stepCPU
	stepHeapMax  = 64 << 20 // maximum heap growth in one client step
	heapMax      = 1 << 30
	pollInterval = 50 * time.Millisecond
)

// simulatorCPU limits the CPU time the simulator may use between calls into the client. Only tests change it.
var simulatorCPU = 30 * time.Second

// Exit statuses for a worker process that exceeds a limit.
const (
	exitLimitExceeded    = 124 // exceeded a memory limit or the client's CPU limit
	exitSimulatorTimeout = 125 // exceeded simulatorCPU
)

// An activity describes what the job goroutine is currently doing.
type activity uint64

const (
	idle activity = iota
	inSimulator
	inClient
	numActivities
)

// A watchdog terminates the worker process if a job uses too much time or memory. The goroutine that runs the job
// notifies the watchdog whenever it starts a new activity, such as a call into the client. The watchdog detects hangs
// by periodically checking whether the same activity is still running.
type watchdog struct {
	stepCPU     time.Duration // CPU time limit for one client step
	stackHeader string        // prefix that identifies the job goroutine in a stack dump, such as "goroutine 1 "
	extraHeap   atomic.Uint64 // bytes that the job may use beyond heapMax

	// current encodes the running activity as serial*numActivities + activity. The serial number distinguishes one long
	// client step from many short ones. Packing both into one word lets them be updated atomically without a lock.
	current atomic.Uint64
	serial  uint64 // number of activities started; accessed only by the job goroutine
}

// start makes w watch the calling goroutine.
func (w *watchdog) start() {
	w.stackHeader, _, _ = strings.Cut(string(debug.Stack()), "[")
	go w.enforceLimits()
}

// begin ends the previous activity and starts activity a. Limits apply to each activity separately.
func (w *watchdog) begin(a activity) {
	w.serial++
	w.current.Store(w.serial*uint64(numActivities) + uint64(a))
}

// allowExtraHeap lets the heap exceed heapMax by the given number of bytes, and returns the resulting limit. It never
// lowers the allowance.
func (w *watchdog) allowExtraHeap(bytes uint64) (limit uint64) {
	w.extraHeap.Store(max(w.extraHeap.Load(), bytes))
	return heapMax + w.extraHeap.Load()
}

// enforceLimits terminates the process if an activity uses too much time or memory. It never returns.
func (w *watchdog) enforceLimits() {
	var (
		cpuBefore time.Duration // process CPU time at the previous tick

		timed       uint64        // value of w.current for the activity being timed
		spent       time.Duration // time charged to the activity so far
		heapAtStart uint64        // heap size when the activity was first observed
	)
	for range time.Tick(pollInterval) {
		// cpuTime covers the whole process, but the limits apply to a single goroutine, so divide by the number of
		// threads. This matters only for a parallel search; all other jobs run with GOMAXPROCS set to 1.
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
			if waitsForSearchers.MatchString(w.stack()) { // Charge wall time, since a deadlocked searcher uses no CPU.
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
			// A deadlocked client uses no CPU time, so count wall-clock time while the client is blocked. Make an
			// exception if the stdout pipe is full, because the client may just be waiting to print. This happens when
			// the parent stops reading, for example because its own output is piped to a pager.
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

// exit prints the job goroutine's stack and exits with the given status. The output mimics a Go runtime fatal error so
// that cutCrashReport can distinguish it from client output.
func (w *watchdog) exit(status int) {
	fmt.Fprintf(os.Stderr, "fatal error: limit exceeded\n\n%s\n\n", w.stack())
	os.Exit(status)
}

// exitAfterGoexit terminates the process when the client has killed the job's goroutine by calling runtime.Goexit. The
// job can no longer reply, so the parent would otherwise wait forever. The message and exit status mimic a Go runtime
// fatal error so that newCrash can parse them.
func exitAfterGoexit() {
	fmt.Fprintln(os.Stderr, "fatal error: runtime.Goexit")
	os.Exit(exitFatal)
}

// blockedState matches the stack trace of a blocked goroutine.
var blockedState = regexp.MustCompile(`^goroutine .*\[(chan |select|sleep|sync\.|IO wait|syscall)`)

// waitsForSearchers matches the stack trace of the model checker's main goroutine while it waits for the other search
// goroutines to exit. A long wait there means that one of them is hung. Other waits in the simulator can be harmless;
// for example, a write blocks while the parent process is suspended.
var waitsForSearchers = regexp.MustCompile(`^goroutine .*\[sync\.WaitGroup\.Wait`)

// stack returns the job goroutine's stack trace, or "" if the goroutine has exited.
func (w *watchdog) stack() string {
	dump := make([]byte, crashReportMax) // The parent retains only this much output.
	dump = dump[:runtime.Stack(dump, true)]
	for s := range strings.SplitSeq(string(dump), "\n\n") {
		if strings.HasPrefix(s, w.stackHeader) {
			return s
		}
	}
	return ""
}

// heapBytes returns the size of the objects on the heap, including garbage that has not been freed yet.
func heapBytes() uint64 { return readMetric("/memory/classes/heap/objects:bytes") }

// allocatedBytes returns how much the process has allocated since it started.
func allocatedBytes() uint64 { return readMetric("/gc/heap/allocs:bytes") }

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
