package worker

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"ticketing/sim/adapter"
)

const (
	workerEnv   = "TICKETING_SWEEP_WORKER" // set in a worker process
	attemptsMax = 3                        // how often a job is tried if signals keep killing its process

	// exitTimeout is how long a process gets to exit by itself, after which it is killed.
	exitTimeout = 5 * time.Second
)

// ErrProcess means that a worker process could not be started, or ended for a reason that no seed reproduces.
var ErrProcess = errors.New("a worker process failed")

// A process is the parent's handle on a worker process, which it starts and replaces as necessary.
type process struct {
	argv     []string
	cmd      *exec.Cmd // nil unless the process is running
	jobs     *gob.Encoder
	readEnd  *os.File       // of the pipe that is its stdout and stderr
	pipe     *receiver      // reads from readEnd
	messages *gob.Decoder   // reads from pipe
	dismiss  func()         // asks the process to exit
	waiter   sync.WaitGroup // the goroutine that waits for the process

	hasPrinted bool // something was printed during a job, in this process or one that it has replaced
}

// newProcess returns the process for the runs of a. It returns nil if a names no worker command, or if its client is
// Sandboxed, which means that it already runs where it can neither hang nor end this process.
func newProcess(a *adapter.Adapter) *process {
	if a.Worker == nil || a.Sandboxed {
		return nil
	}
	return &process{argv: a.Worker}
}

// An outcome is how a job has ended: with a reply, with a crash or, if it is a search, with a signal.
type outcome struct {
	reply
	crash  *crash // nil unless the job has ended the process
	killed bool   // a signal has ended the process during a search
}

// do runs a job, and starts the process first if necessary. handle gets each message before the reply, and returns
// false to abandon the job. It may be nil if the job sends only a reply. If a signal kills the process, the job starts
// again, and so do its messages. A search does not: it has most likely used up the memory of the machine, and would do
// so again. The error wraps ErrProcess.
func (p *process) do(j job, handle func(*message) bool) (outcome, error) {
	var state *os.ProcessState
	for range attemptsMax {
		ready := p.cmd != nil
		if !ready {
			if err := p.start(); err != nil {
				return outcome{}, fmt.Errorf("%w: %w", ErrProcess, err)
			}
			var first reply // A new process sends a reply once it is ready.
			if first, ready = p.receive(nil); ready && first.Executable != Identity() {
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
			if ready && j.Explore != nil {
				return outcome{killed: true}, nil
			}
			continue
		}
		if !ready {
			return outcome{}, fmt.Errorf("%w to start: %v: %.200q", ErrProcess, state, p.pipe.recent)
		}
		lastWords, _, _ := cutCrashReport(state.ExitCode(), string(p.pipe.held))
		p.pipe.release(len(lastWords))
		return outcome{crash: newCrash(state.ExitCode(), string(p.pipe.recent))}, nil
	}
	return outcome{}, fmt.Errorf("%w %d times in a row: %v", ErrProcess, attemptsMax, state)
}

// start runs this executable as a worker process, with one pipe for its jobs and another for all its output.
func (p *process) start() error {
	program, err := executable()
	if err != nil {
		return err
	}
	readEnd, writeEnd, err := os.Pipe()
	if err != nil {
		return err
	}

	ctx, dismiss := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, program)
	cmd.Args = p.argv
	cmd.Env = append(os.Environ(), workerEnv+"=1", "GOTRACEBACK=single")
	cmd.Stdout, cmd.Stderr = writeEnd, writeEnd
	stdin, err := cmd.StdinPipe()
	if err == nil {
		// A worker exits at the end of its stdin. Unlike a kill, that lets a build with -cover write its counters.
		cmd.Cancel = stdin.Close
		cmd.WaitDelay = exitTimeout
		err = cmd.Start()
	}
	if err != nil {
		dismiss()
		return errors.Join(err, readEnd.Close(), writeEnd.Close())
	}

	go keepRunning(cmd.Process)
	p.cmd, p.dismiss = cmd, dismiss
	p.jobs = gob.NewEncoder(stdin)
	p.readEnd, p.pipe = readEnd, newReceiver(readEnd)
	p.messages = gob.NewDecoder(p.pipe)
	p.waiter.Go(func() {
		_ = cmd.Wait() // Its ProcessState says how it has ended.
		// To close the pipe is not enough, because the client may have passed it on to a process of its own.
		_, _ = writeEnd.WriteString(endLine)
		writeEnd.Close()
	})
	return nil
}

// request sends j to the running process and receives its messages. ok is false if the process ends first.
func (p *process) request(j job, handle func(*message) bool) (r reply, ok bool) {
	p.pipe.print = func(line string) {
		p.hasPrinted = true
		if j.Run != nil && j.Run.print != nil {
			j.Run.print(line)
		}
	}
	_ = p.jobs.Encode(j) // If the process has ended, receive notices.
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
	p.pipe.drain()
	p.waiter.Wait()
	p.dismiss() // This only releases the context.
	p.readEnd.Close()

	state := p.cmd.ProcessState
	p.cmd = nil
	return state
}

// stop ends the process if it is running. p may be nil.
func (p *process) stop() {
	if p != nil && p.cmd != nil {
		p.pipe.print = nil // The job is over.
		p.dismiss()
		p.wait()
	}
}
