package process

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

// ErrCrashed indicates that the client behind a [Live] driver crashed.
var ErrCrashed = errors.New("the client crashed")

const (
	liveReadyTimeout = 20 * time.Second // how long a driver may take to print "ready", or to read a line
	liveOverrun      = 5 * time.Second  // how long a call may run beyond its requested wait
)

// A Live is a driver that runs in real time on the real network. It does not use the preload library, so it works on
// any operating system. It is safe for concurrent use.
type Live struct {
	Traits trace.Traits // as announced by the driver

	stdin  io.Writer
	stderr clientlog.Tail
	ended  context.Context // cancelled with the first failure, or with context.Canceled by Close
	end    context.CancelCauseFunc
	reap   func() // kills the driver and waits for it to exit; idempotent

	mu     sync.Mutex
	last   uint64
	open   map[uint64]liveCall
	logged clientlog.Tail // stdout lines that are not protocol messages
}

type liveCall struct {
	canReturn func(lines.Return) bool
	returned  chan lines.Return
}

// StartLive starts a driver and waits until it is ready or ctx is done. The command is interpreted as in [Open]. The
// caller must call Connect exactly once, and must call Close when finished.
func StartLive(ctx context.Context, command string) (*Live, error) {
	l := &Live{open: map[uint64]liveCall{}}
	l.ended, l.end = context.WithCancelCause(context.Background())
	stdout, err := l.launch(command)
	if err != nil {
		return nil, fmt.Errorf("the driver failed to start: %w", err)
	}

	ready := make(chan struct{})
	go func() { l.end(l.read(stdout, ready)) }()
	select {
	case <-ready:
		return l, nil
	case <-ctx.Done():
		l.Close()
		return nil, context.Cause(ctx)
	case <-time.After(liveReadyTimeout):
		l.end(errNotReady)
	case <-l.ended.Done():
	}
	return nil, l.Close()
}

func (l *Live) launch(command string) (stdout io.Reader, err error) {
	argv := shellArgv(command)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stderr = &l.stderr
	cmd.WaitDelay = time.Second
	if l.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if stdout, err = cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	stop, err := child.Launch(cmd)
	if err != nil {
		return nil, err
	}

	l.reap = sync.OnceFunc(func() {
		stop()
		cmd.Wait()
	})
	context.AfterFunc(l.ended, l.reap) // killing the driver unblocks reads and writes
	return stdout, nil
}

// read processes the driver's output until the driver exits or fails, and returns the reason it stopped.
func (l *Live) read(stdout io.Reader, ready chan<- struct{}) (err error) {
	in := bufio.NewScanner(stdout)
	if l.scan(in) {
		if l.Traits, err = lines.ParseReady(in.Text()); err != nil {
			return err
		}
		close(ready)
	}
	worked := false
	for ; in.Err() == nil && l.scan(in); worked = true {
		if err := l.finish(in.Text()); err != nil {
			return err
		}
	}

	switch {
	case in.Err() != nil:
		return fmt.Errorf("cannot read the driver's output: %w", in.Err())
	case worked:
		return fmt.Errorf("%w: its driver exited", ErrCrashed)
	}
	return withRemedy(child.ErrExited)
}

// scan advances to the next protocol line and reports whether it found one. It logs any lines it skips.
func (l *Live) scan(in *bufio.Scanner) bool {
	for in.Scan() {
		if lines.IsProtocol(in.Text()) {
			return true
		}
		l.mu.Lock()
		fmt.Fprintln(&l.logged, in.Text())
		l.mu.Unlock()
	}
	return false
}

// finish delivers a "ret" line to the call waiting for it.
func (l *Live) finish(line string) error {
	r, err := lines.ParseReturn(line)
	if err != nil {
		return err
	}
	if r.Crashed {
		return fmt.Errorf("%w: %s", ErrCrashed, clientlog.Printable(line))
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	call, ok := l.open[r.Op]
	if !ok || !call.canReturn(r) {
		return fmt.Errorf("unexpected line %.120q: no open call can have this outcome", line)
	}
	delete(l.open, r.Op)
	call.returned <- r
	return nil
}

// send writes a line to the driver. It ignores write errors, because they occur only after the driver exits, and
// [Live.read] already reports that.
func (l *Live) send(line string) {
	stuck := time.AfterFunc(liveReadyTimeout, func() { l.end(errors.New("the driver is not reading its stdin")) })
	defer stuck.Stop()
	io.WriteString(l.stdin, line+"\n")
}

// Connect creates the client. The secret and the addresses must not contain white space.
func (l *Live) Connect(secret string, addrs []string) { l.send(lines.New(secret, addrs)) }

// Acquire requests a lock. If ctx is done first and the client supports cancellation, Acquire cancels the call.
//
// The driver has the requested wait plus 5 seconds to respond. If the driver is late or fails, the outcome is
// [trace.Failed]. A late response does not count as a client bug, because the machine may just be overloaded.
func (l *Live) Acquire(ctx context.Context, key string, wait, lease time.Duration) lines.Return {
	op, returned := l.begin(lines.Return.EndsAcquire)
	l.send(lines.Acquire(op, key, wait, lease))
	if l.Traits.Cancel {
		stop := context.AfterFunc(ctx, func() { l.send(lines.Cancel(op)) })
		defer stop()
	}
	return l.await(op, returned, wait)
}

// Release releases the grant returned by the acquire with the given Op. It handles failures as Acquire does.
func (l *Live) Release(acquire uint64) lines.Return {
	op, returned := l.begin(lines.Return.EndsRelease)
	l.send(lines.Release(op, acquire))
	return l.await(op, returned, 0)
}

func (l *Live) begin(canReturn func(lines.Return) bool) (op uint64, returned chan lines.Return) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	returned = make(chan lines.Return, 1)
	l.open[l.last] = liveCall{canReturn: canReturn, returned: returned}
	return l.last, returned
}

func (l *Live) await(op uint64, returned <-chan lines.Return, wait time.Duration) lines.Return {
	select {
	case r := <-returned:
		return r
	case <-l.ended.Done():
	case <-time.After(wait + liveOverrun):
	}
	return lines.Return{Op: op, Outcome: trace.Failed, Text: "with no response from the driver"}
}

// OpenCalls returns the number of calls that the driver has not answered, including those that are overdue.
func (l *Live) OpenCalls() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// Ended reports whether the driver has failed or was closed.
func (l *Live) Ended() bool { return l.ended.Err() != nil }

// Close kills the driver. If the driver had already failed, Close returns that error along with the tail of the log.
// The error wraps [ErrCrashed] if the client, rather than the driver, is at fault.
func (l *Live) Close() error {
	l.end(nil)
	l.reap()
	if err := context.Cause(l.ended); !errors.Is(err, context.Canceled) {
		l.mu.Lock()
		defer l.mu.Unlock()
		var log driverLog
		log.addStep(child.Output{Stderr: string(l.logged) + string(l.stderr)})
		return log.quoteIn(err)
	}
	return nil
}
