package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/exit"
)

var crashKind = os.Getenv("CRASH")

// crashingStep does what $CRASH says, in most cases when a call is canceled.
func crashingStep(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	if crashKind == "outside-worker" {
		if os.Getenv("TICKETING_SWEEP_WORKER") == "" {
			os.Exit(9)
		}
		return demuxtest.BusyForTimedOut(core, now, in)
	}
	if crashKind == "exit-at-once" {
		os.Exit(0)
	}
	if crashKind == "sleep" {
		time.Sleep(time.Hour)
	}
	if crashKind == "shout" {
		panic("\x1b[2J\r\u009b ##[error]a\n::error::b")
	}
	if how, ok := strings.CutSuffix(crashKind, "-then-stall"); ok {
		failThenStall(how, fmt.Sprint(now, in.Kind, in.Op))
	}
	if crashKind == "refuse" && in.Kind == demux.InputAcquire {
		return []demux.Effect{{Kind: demux.EffectComplete, Op: in.Op, Outcome: demux.NotSent}}
	}
	if crashKind == "killed" || crashKind == "killed-or-panic" {
		killAfterManySteps()
	}
	if crashKind == "worn-out" && stepsTaken.Add(1) == 3000 {
		os.Exit(0)
	}
	if crashKind == "livelock" && in.Kind == demux.InputTick { // so the timer stays due
		return nil
	}
	if in.Kind != demux.InputCancel {
		return core.Step(now, in)
	}
	switch crashKind {
	case "recurse":
		return crashingStep(core, now, in)
	case "allocate":
		for kept := [][]byte{}; ; {
			kept = append(kept, bytes.Repeat([]byte{1}, 1<<20))
		}
	case "starved":
		limitAddressSpace()
		kept = make([]byte, 512<<20)
	case "huge":
		limitAddressSpace()
		kept = make([]byte, math.MaxInt32)
	case "panic", "killed-or-panic":
		return core.Step(now, nil)
	case "exit":
		os.Exit(0)
	case "fatal":
		new(sync.Mutex).Unlock()
	case "goexit":
		runtime.Goexit()
	case "goroutine":
		go panic("in the background")
	case "goroutine-once":
		if !exists("crashed") && os.WriteFile("crashed", nil, 0o666) == nil {
			go panic("in the background")
		}
	case "read":
		r, w, _ := os.Pipe()
		defer w.Close()
		r.Fd() // makes the read a system call that blocks
		r.Read(make([]byte, 1))
	case "write":
		r, w, _ := os.Pipe()
		defer r.Close()
		w.Fd() // makes the write a system call that blocks, like a print that nobody reads
		w.Write(make([]byte, 16<<20))
	case "block":
		select {}
	case "loop":
		for rounds := 0; ; rounds++ {
		}
	case "announce":
		announce()
	case "signalled":
		getSignalled()
	}
	return core.Step(now, in)
}

var stepsTaken atomic.Int64

// fatalInput describes the input on which this process or an earlier one has failed in failThenStall, if any.
var fatalInput, _ = os.ReadFile("failed")

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// interruptedFile is created by a scripted program once it has noticed a signal, if $CRASH or $SIGNAL is set.
const interruptedFile = "interrupted"

// failThenStall panics or exits, late enough for a batch to have many seeds, and again whenever it gets the same input,
// unless how is "exit-once". The next step after the first failure, in any process, sends SIGTERM to the sweep and
// waits until it has noticed.
func failThenStall(how, input string) {
	if fatalInput == nil && stepsTaken.Add(1) >= 50_000 && !isDiscarded() {
		fatalInput = []byte(input)
		_ = os.WriteFile("failed", fatalInput, 0o666)
	} else if fatalInput != nil && !exists("stalled") {
		_ = os.WriteFile("stalled", nil, 0o666)
		sweep, _ := os.FindProcess(os.Getppid())
		_ = sweep.Signal(syscall.SIGTERM)
		for how == "panic" || !exists(interruptedFile) { // After a panic, the sweep must abandon this batch.
			time.Sleep(10 * time.Millisecond)
		}
	}
	if input != string(fatalInput) || how == "exit-once" && exists("stalled") {
		return
	}
	if how != "panic" {
		os.Exit(0)
	}
	panic("worn out")
}

// isDiscarded reports whether the current step belongs to no run. After the determinism check copies a cluster, it
// steps the original only to overwrite its memory, and ignores what happens to it.
func isDiscarded() bool { return bytes.Contains(debug.Stack(), []byte("continueOnCopy")) }

// kept makes an allocation escape to the heap.
var kept []byte

// limitAddressSpace lets this process map only another 256 MiB. It needs Linux.
func limitAddressSpace() {
	var pages int64
	sizes, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(sizes), &pages)
	limit := pages*int64(os.Getpagesize()) + 256<<20
	_ = exec.Command("prlimit", fmt.Sprint("--as=", limit), fmt.Sprint("--pid=", os.Getpid())).Run()
}

// killAfterManySteps ends the process as an operating system does that has run out of memory.
func killAfterManySteps() {
	if stepsTaken.Add(1) == 20_000 {
		self, _ := os.FindProcess(os.Getpid())
		_ = self.Kill()
	}
}

// announce sends the process ID to $ADDR and hangs, unless nobody listens there.
var announce = sync.OnceFunc(func() {
	if conn, err := net.Dial("tcp", os.Getenv("ADDR")); err == nil {
		defer conn.Close()
		fmt.Fprintln(conn, os.Getpid())
		for rounds := 0; ; rounds++ {
		}
	}
})

// getSignalled has another process send signals to this one.
var getSignalled = sync.OnceFunc(func() {
	_ = exec.Command("sh", "-c", "for signal in QUIT ABRT STOP; do kill -s $signal $PPID; done").Run()
})

var shortSweep = []string{"sweep", "--scenario=cancel-storm", "--seeds=0..20", "--ops=16", "--jobs=1", "--json"}

// startHungSweep starts a sweep and waits until its first worker process hangs. Later ones do not. The connection ends
// when that process does.
func startHungSweep(t *testing.T, stdout io.Writer) (sweep *exec.Cmd, worker *os.Process, conn net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	ctx := untilHung(t)
	context.AfterFunc(ctx, func() { l.Close() })
	sweep = exec.CommandContext(ctx, "ticketcrash", shortSweep...)
	sweep.Env = append(os.Environ(), "CRASH=announce", "STEP_CPU=1h", "ADDR="+l.Addr().String())
	sweep.Stdout = stdout
	require.NoError(t, sweep.Start())

	conn, err = l.Accept()
	require.NoError(t, err)
	context.AfterFunc(ctx, func() { conn.Close() })
	var pid int
	_, err = fmt.Fscanln(conn, &pid)
	require.NoError(t, err)
	worker, err = os.FindProcess(pid)
	require.NoError(t, err)
	return sweep, worker, conn
}

func TestKilledSweepLeavesNoOrphan(t *testing.T) {
	sweep, worker, conn := startHungSweep(t, nil)
	require.NoError(t, sweep.Process.Kill())
	require.Error(t, sweep.Wait())

	if _, err := io.ReadAll(conn); errors.Is(err, net.ErrClosed) {
		t.Error("the worker process outlived its sweep", worker.Kill())
	}
}

// The result must be that of a sweep without worker processes.
func TestKilledWorkerBlamesNoSeed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows, a killed process cannot be told from one that exited by itself")
	}
	var got, want bytes.Buffer
	sweep, worker, _ := startHungSweep(t, &got)
	require.NoError(t, worker.Kill())
	require.NoError(t, sweep.Wait())

	direct := testTool(&want, io.Discard)
	direct.core = core.New(demuxtest.New(demux.Core.Step))
	require.Equal(t, exit.Passed, direct.run(shortSweep))
	require.JSONEq(t, want.String(), got.String())
}

func TestSignalsLeaveAWorkerRunning(t *testing.T) {
	sweep := exec.CommandContext(untilHung(t), "ticketcrash", shortSweep...)
	sweep.Env = append(os.Environ(), "CRASH=signalled")
	out, err := sweep.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
