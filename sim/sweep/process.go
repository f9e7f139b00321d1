package sweep

import (
	"bufio"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/internal/tail"
)

const (
	workerEnv     = "TICKETING_SWEEP_WORKER"           // set in a worker process
	workerReady   = "ticketing: the worker is ready\n" // ends what a worker process prints before it calls Isolate
	messagePrefix = "\x00ticketing:"                   // starts each tick and each reply
	attemptsMax   = 3                                  // for a job whose process is killed from outside
)

// ErrWorker means that a worker process could not be started, or ended for a reason that no seed reproduces.
var ErrWorker = errors.New("a worker process failed")

var (
	workerArgs    sync.Map                        // the arguments for each adapter that Isolate has returned
	firstIsolated atomic.Pointer[adapter.Adapter] // the first of these adapters
)

// Isolate returns a copy of a for which sweeps and sessions use worker processes. They then survive a client that
// hangs, overflows its stack, exhausts memory or ends the process, and report it as a violation. A WebAssembly guest
// needs no worker processes, because its sandbox does the same.
//
// A worker process is this executable, started with args. It must call Isolate with the same client, which then does
// not return, so call Isolate early in main. A worker process ends when its parent does.
func Isolate(a *adapter.Adapter, args ...string) *adapter.Adapter {
	if IsWorker() {
		serve(a)
	}
	isolated := new(*a)
	workerArgs.Store(isolated, args)
	firstIsolated.CompareAndSwap(nil, isolated)
	return isolated
}

// IsWorker reports whether this is a worker process; see [Isolate].
func IsWorker() bool { return os.Getenv(workerEnv) != "" }

// A job is a request to a worker process: a batch, a trial, shrinking or the fingerprint.
type job struct {
	Spec        []sim.Setting
	Batch       *batch
	Trial       *trial
	Shrink      *shrinkJob
	Fingerprint bool

	report func(shrinking) bool // receives the progress of Shrink in the parent, and returns false to end the job
}

// A shrinkJob holds the arguments of Session.search.
type shrinkJob struct {
	File   []byte // the text of a replay file
	Budget int64
}

// A trial is a run whose only purpose is to see whether the process survives it.
type trial struct {
	Seed       uint64
	Source     *choice.Snapshot // nil for the draws of Seed
	FailFast   bool
	Repeat     bool
	StepsMax   int64
	CloneEvery int64
	Traced     bool // send an empty message at each tick; see onTick
}

// A reply is the result of a job, as one line of JSON.
type reply struct {
	Progress    *shrinking `json:",omitempty"` // if set, the job continues and another reply follows
	Sum         *Sum       `json:",omitempty"`
	Fingerprint sim.Hash   `json:",omitempty"`
}

// A process is the parent's handle on a worker process, which it starts and replaces as necessary.
type process struct {
	args    []string
	cmd     *exec.Cmd // nil unless the process is running
	jobs    *gob.Encoder
	replies *bufio.Reader
	stderr  tail.Buffer
}

// newProcess returns a process for a, or nil if a does not come from Isolate.
func newProcess(a *adapter.Adapter) *process {
	if args, ok := workerArgs.Load(a); ok {
		return &process{args: args.([]string)}
	}
	return nil
}

// do runs a job and returns its reply, or the crash that it caused. The error wraps ErrWorker.
func (p *process) do(j job) (r reply, c *crash, err error) {
	for range attemptsMax {
		ready := p.cmd != nil
		if !ready {
			if err := p.start(); err != nil {
				return r, nil, fmt.Errorf("%w: %w", ErrWorker, err)
			}
			ready = p.awaitReady()
		}
		ticks, ok := p.exchange(j, &r)
		if ok {
			return r, nil, nil
		}

		_ = p.cmd.Wait() // The state says how it ended.
		state := p.cmd.ProcessState
		p.cmd = nil
		switch {
		case !state.Exited(): // The Go runtime exits even after a fatal error, so the signal came from outside.
			err = fmt.Errorf("%w %d times in a row: %v", ErrWorker, attemptsMax, state)
		case !ready:
			return r, nil, fmt.Errorf("%w to start: %v: %.200q", ErrWorker, state, p.stderr)
		default:
			return r, newCrash(state.ExitCode(), string(p.stderr), ticks), nil
		}
	}
	return r, nil, err
}

func (p *process) start() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if runtime.GOOS == "linux" {
		program = "/proc/self/exe" // the same code, even if the file has been rebuilt meanwhile
	}
	cmd := exec.Command(program, p.args...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), workerEnv+"=1", "GOTRACEBACK=all")
	p.stderr = nil
	cmd.Stderr = &p.stderr
	cmd.WaitDelay = 5 * time.Second // in case the client has passed stderr on to a process of its own

	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd = cmd
	p.jobs = gob.NewEncoder(stdin)
	p.replies = bufio.NewReader(stdout)
	return nil
}

// awaitReady reports whether the process gets as far as calling Isolate.
func (p *process) awaitReady() bool {
	for {
		line, err := p.replies.ReadString('\n')
		if err != nil || strings.HasSuffix(line, workerReady) {
			return err == nil
		}
	}
}

// exchange sends j, counts the ticks that come back, and reports whether a reply follows before the process ends.
func (p *process) exchange(j job, r *reply) (ticks int64, ok bool) {
	if p.jobs.Encode(j) != nil {
		return 0, false
	}
	for {
		line, err := p.replies.ReadString('\n')
		if err != nil {
			return ticks, false
		}
		*r = reply{}
		// Anything else comes from a client that has kept the original stdout, for example in a logger.
		switch _, message, found := strings.Cut(line, messagePrefix); {
		case !found:
		case message == "\n":
			ticks++
		case json.Unmarshal([]byte(message), r) != nil:
			_ = p.cmd.Process.Kill()
		case r.Progress == nil:
			return ticks, true
		case !j.report(*r.Progress):
			p.stop()
			return ticks, true
		}
	}
}

// stop ends the process if it is running. p may be nil.
func (p *process) stop() {
	if p != nil && p.cmd != nil {
		_ = p.cmd.Process.Kill() // It has nothing to save.
		_ = p.cmd.Wait()
		p.cmd = nil
	}
}

// fingerprint is sim.Fingerprint, or 0 if the core crashes in one of the runs from which that is computed. Those runs
// do not depend on the client, so any worker process will do.
var fingerprint = sync.OnceValue(func() sim.Hash {
	p := newProcess(firstIsolated.Load())
	if p == nil {
		return sim.Fingerprint()
	}
	defer p.stop()
	r, _, err := p.do(job{Fingerprint: true})
	if err != nil {
		return sim.Fingerprint()
	}
	return r.Fingerprint
})
