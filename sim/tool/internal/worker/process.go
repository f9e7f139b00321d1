package worker

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
)

const (
	workerEnv   = "TICKETING_SWEEP_WORKER" // set in a worker process
	attemptsMax = 3                        // maximum attempts at a job whose process is killed by a signal

	// exitTimeout is how long to wait for a process to exit before killing it.
	exitTimeout = 5 * time.Second
)

// ErrProcess means that a worker process failed to start, or died in a way that no seed reproduces.
var ErrProcess = errors.New("a worker process failed")

// A process is the parent's handle to a worker process. It starts and restarts the worker as needed.
type process struct {
	argv     []string
	ctx      context.Context // when ctx is done, the worker is asked to exit
	cmd      *exec.Cmd       // nil unless the process is running
	jobs     *gob.Encoder
	readEnd  *os.File       // read end of the worker's combined stdout and stderr
	pipe     *receiver      // reads from readEnd
	messages *gob.Decoder   // reads from pipe
	dismiss  func()         // asks the process to exit
	waiter   sync.WaitGroup // the goroutine that waits for the process

	failed     func(*sim.Result) // receives the failures of every job
	hasPrinted bool              // some job printed output; not reset when the worker restarts
}

// newProcess returns a handle to a worker process for the given adapter. It returns nil if a.Worker is unset or if the
// client is sandboxed. A sandboxed client needs no worker because it cannot hang or crash this process.
func newProcess(a *adapter.Adapter, failed func(*sim.Result)) *process {
	if a.Worker == nil || a.Sandboxed {
		return nil
	}
	return &process{argv: a.Worker, ctx: cmp.Or(a.Interrupt, context.Background()), failed: failed}
}

// An outcome describes how a job ended: with a reply, a crash or, for searches only, a lack of memory.
type outcome struct {
	reply
	crash       *crash // non-nil if the job crashed the process
	outOfMemory bool   // the host killed a search or refused it memory
}

// do runs a job, starting the process if necessary. It calls handle for each message that arrives before the final
// reply. If handle returns false, the job is abandoned. handle may be nil if the job sends only a reply. Any returned
// error comes from the job, or wraps ErrProcess or a [host.Limit].
//
// If a signal kills the process, the job is retried and its messages are delivered again from the start. Model-checking
// jobs are not retried, because they were most likely killed for using too much memory and would be killed again.
func (p *process) do(j job, handle func(*message) bool) (outcome, error) {
	var state *os.ProcessState
	for range attemptsMax {
		ready := p.cmd != nil
		if !ready {
			if err := p.start(); err != nil {
				if p.ctx.Err() != nil {
					return outcome{}, host.Interrupted
				}
				return outcome{}, host.Explain(fmt.Errorf("%w: %w", ErrProcess, err))
			}
			var first reply // A new process sends a reply once it is ready.
			if first, ready = p.receive(nil); ready && first.Executable != Identity() {
				p.stop()
				return outcome{}, fmt.Errorf("%w to start: the program has been rebuilt; run it again", ErrProcess)
			}
		}
		if ready {
			if r, ok := p.request(j, handle); ok {
				return outcome{reply: r}, r.err()
			}
		}

		state = p.wait()
		output := string(p.pipe.recent)
		c := newCrash(state.ExitCode(), output)
		switch {
		case p.ctx.Err() != nil:
			return outcome{}, host.Interrupted
		case threadRefused.MatchString(output):
			return outcome{}, fmt.Errorf("%w: a worker process cannot start a thread", host.Threads)
		case ready && j.Explore != nil && (!state.Exited() || c.isHostOutOfMemory()):
			return outcome{outOfMemory: true}, nil
		case !state.Exited():
			// The process was killed by a signal, either from another program or from p.receive after a garbled
			// message. Do not blame the job: if it had crashed, the Go runtime would have exited with a status code.
			continue
		case c.isHostOutOfMemory():
			return outcome{}, fmt.Errorf("%w: a worker process failed with %q", host.Memory, c.reason)
		case !ready:
			err := fmt.Errorf("%w to start: %v: %.200q", ErrProcess, state, output)
			return outcome{}, host.ExplainOutput(err, output)
		}
		printed, _, _ := cutCrashReport(state.ExitCode(), string(p.pipe.held))
		p.pipe.release(len(printed))
		return outcome{crash: c}, nil
	}
	return outcome{}, fmt.Errorf("%w: a worker died %d times in a row (%v)", host.Killed, attemptsMax, state)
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

	ctx, dismiss := context.WithCancel(p.ctx)
	cmd := exec.CommandContext(ctx, program)
	cmd.Args = p.argv
	cmd.Env = append(os.Environ(), workerEnv+"=1", "GOTRACEBACK=single")
	cmd.Stdout, cmd.Stderr = writeEnd, writeEnd
	stdin, err := cmd.StdinPipe()
	if err == nil {
		// Stop the worker by closing its stdin rather than killing it, so that a -cover build can write its counters.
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
		_ = cmd.Wait() // The exit status is read from cmd.ProcessState.
		// Write an explicit end marker, because a subprocess started by the client may be holding the pipe open.
		_, _ = writeEnd.WriteString(endLine)
		writeEnd.Close()
	})
	return nil
}

// request sends j to the running process and receives its messages. ok is false if the process exits before replying.
func (p *process) request(j job, handle func(*message) bool) (r reply, ok bool) {
	p.pipe.print = func(line string) {
		p.hasPrinted = true
		if j.Run != nil && j.Run.print != nil {
			j.Run.print(line)
		}
	}
	_ = p.jobs.Encode(j) // If the process died, receive will detect it.
	return p.receive(handle)
}

// receive reads messages until a reply arrives, and returns the reply. It passes failures to p.failed, and every other
// message to the handle function. If that function returns false, receive stops the process and returns an empty
// reply.
//
// If the process exits unexpectedly or is killed for sending a garbled message, ok is false and the caller must call
// p.wait.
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
		case m.Failure != nil:
			p.failed(m.Failure)
		case !handle(&m):
			p.stop()
			return reply{}, true
		}
	}
}

// wait waits for the process to exit and returns its final state.
func (p *process) wait() *os.ProcessState {
	p.pipe.drain()
	p.waiter.Wait()
	p.dismiss() // Release the context; the process has already exited.
	p.readEnd.Close()

	state := p.cmd.ProcessState
	p.cmd = nil
	return state
}

// stop shuts down the process if it is running. p may be nil.
func (p *process) stop() {
	if p != nil && p.cmd != nil {
		p.pipe.print = nil // The job is over, so discard any further output.
		p.dismiss()
		p.wait()
	}
}
