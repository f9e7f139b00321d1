package worker

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"

	"ticketing"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/tail"
)

const (
	workerEnv   = "TICKETING_SWEEP_WORKER" // set in a worker process
	attemptsMax = 3                        // how often a job is tried if signals keep killing its process
)

// ErrProcess means that a worker process could not be started, or ended for a reason that no seed reproduces.
var ErrProcess = errors.New("a worker process failed")

// A process is the parent's handle on a worker process, which it starts and replaces as necessary.
type process struct {
	argv     []string
	cmd      *exec.Cmd // nil unless the process is running
	jobs     *gob.Encoder
	messages *gob.Decoder
	stderr   tail.Buffer
}

// newProcess returns the process for the runs of a. It returns nil if a names no worker command, or if its client is
// Sandboxed, which means that it already runs where it can neither hang nor end this process.
func newProcess(a *adapter.Adapter) *process {
	if a.Worker == nil || a.Sandboxed {
		return nil
	}
	return &process{argv: a.Worker}
}

// An outcome is how a job has ended: with a reply or with a crash.
type outcome struct {
	reply
	crash *crash // nil unless the job has ended the process
}

// do runs a job, and starts the process first if necessary. handle gets each message before the reply, and returns
// false to abandon the job. It may be nil if the job sends only a reply. If a signal kills the process, the job starts
// again, and so do its messages. The error wraps ErrProcess.
func (p *process) do(j job, handle func(*message) bool) (outcome, error) {
	var state *os.ProcessState
	for range attemptsMax {
		ready := p.cmd != nil
		if !ready {
			if err := p.start(); err != nil {
				return outcome{}, fmt.Errorf("%w: %w", ErrProcess, err)
			}
			var first reply // A new process sends a reply once it is ready.
			if first, ready = p.receive(nil); ready && first.Source != ticketing.SourceHash() {
				p.stop()
				return outcome{}, fmt.Errorf("%w to start: the program has been rebuilt; run it again", ErrProcess)
			}
		}
		if ready {
			if r, ok := p.request(j, handle); ok {
				return outcome{reply: r}, nil
			}
		}

		state = p.wait()
		if !state.Exited() {
			// A signal has ended the process. The Go runtime exits with a status even after a fatal error, so the job
			// is not the cause. The signal came from another program, or from receive.
			continue
		}
		if !ready {
			return outcome{}, fmt.Errorf("%w to start: %v: %.200q", ErrProcess, state, p.stderr)
		}
		return outcome{crash: newCrash(state.ExitCode(), string(p.stderr))}, nil
	}
	return outcome{}, fmt.Errorf("%w %d times in a row: %v", ErrProcess, attemptsMax, state)
}

// start runs this executable as a worker process, with pipes for its jobs and its messages.
func (p *process) start() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if runtime.GOOS == "linux" {
		program = "/proc/self/exe" // the same code, even if the file has been rebuilt meanwhile
	}
	cmd := exec.Command(program)
	cmd.Args = p.argv
	cmd.Env = append(os.Environ(), workerEnv+"=1", "GOTRACEBACK=single")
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
	go keepRunning(cmd.Process)
	p.cmd = cmd
	p.jobs = gob.NewEncoder(stdin)
	p.messages = gob.NewDecoder(&lineReader{in: bufio.NewReader(stdout)})
	return nil
}

// request sends j to the running process and receives its messages. ok is false if the process ends first.
func (p *process) request(j job, handle func(*message) bool) (r reply, ok bool) {
	if err := p.jobs.Encode(j); err != nil {
		return reply{}, false
	}
	return p.receive(handle)
}

// receive passes messages to handle until a reply arrives, and returns the reply. If handle returns false, receive
// stops the process and returns an empty reply. ok is false if the process has ended by itself, or had to be killed
// because its messages were garbled. The caller must then wait for it.
func (p *process) receive(handle func(*message) bool) (r reply, ok bool) {
	for {
		var m message
		switch err := p.messages.Decode(&m); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return reply{}, false
		case err != nil:
			_ = p.cmd.Process.Kill()
			return reply{}, false
		case m.Reply != nil:
			return *m.Reply, true
		}

		if goOn := handle(&m); !goOn {
			p.stop()
			return reply{}, true
		}
	}
}

// wait waits until the process has ended, and returns how it ended.
func (p *process) wait() *os.ProcessState {
	_ = p.cmd.Wait() // The state says how it ended.
	state := p.cmd.ProcessState
	p.cmd = nil
	return state
}

// stop ends the process if it is running. p may be nil.
func (p *process) stop() {
	if p != nil && p.cmd != nil {
		_ = p.cmd.Process.Kill() // It has nothing to save.
		p.wait()
	}
}
