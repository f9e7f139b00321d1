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

	"ticketing/sim/adapter"
	"ticketing/sim/internal/tail"
)

const (
	workerEnv   = "TICKETING_SWEEP_WORKER" // set in a worker process
	attemptsMax = 3                        // for a job whose process is killed from outside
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

// newProcess returns the process for the runs of a, or nil if they need none.
func newProcess(a *adapter.Adapter) *process {
	if a.Worker == nil || a.Sandboxed {
		return nil
	}
	return &process{argv: a.Worker}
}

// An exchange is how a job has ended.
type exchange struct {
	reply
	crash *crash // nil unless the job has ended the process, in place of a reply
}

// do runs a job. handle gets each message before the reply, and returns false to end the job. If the process is killed,
// the job starts again, and so do its messages. The error wraps ErrProcess.
func (p *process) do(j job, handle func(*message) bool) (x exchange, err error) {
	for range attemptsMax {
		x = exchange{}
		ready := p.cmd != nil
		if !ready {
			if err := p.start(); err != nil {
				return x, fmt.Errorf("%w: %w", ErrProcess, err)
			}
			ready = p.receive(&x, nil)
		}
		if ready && p.jobs.Encode(j) == nil && p.receive(&x, handle) {
			return x, nil
		}

		_ = p.cmd.Wait() // The state says how it ended.
		state := p.cmd.ProcessState
		p.cmd = nil
		switch {
		case !state.Exited(): // The Go runtime exits even after a fatal error, so the signal came from outside.
			err = fmt.Errorf("%w %d times in a row: %v", ErrProcess, attemptsMax, state)
		case !ready:
			return x, fmt.Errorf("%w to start: %v: %.200q", ErrProcess, state, p.stderr)
		default:
			x.crash = newCrash(state.ExitCode(), string(p.stderr))
			return x, nil
		}
	}
	return exchange{}, err
}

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
	p.cmd = cmd
	p.jobs = gob.NewEncoder(stdin)
	p.messages = gob.NewDecoder(&lineReader{in: bufio.NewReader(stdout)})
	return nil
}

// receive handles messages until the job is over. It returns false if the process ends first.
func (p *process) receive(x *exchange, handle func(*message) bool) bool {
	for {
		var m message
		switch err := p.messages.Decode(&m); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return false
		case err != nil:
			_ = p.cmd.Process.Kill() // The stream is garbled.
			return false
		case m.Reply != nil:
			x.reply = *m.Reply
			return true
		case !handle(&m):
			p.stop()
			return true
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
