package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

const lease = 2 * time.Second // the shortest lease that etcd grants
const callerCount = 6

var keys = []string{"printer", "scanner"}

// A locker adapts a lock client for one caller, which holds one lock at a time. Each method returns its outcome as
// the end of a line in the text format of package history.
type locker interface {
	acquire(ctx context.Context, key string) (token, result string) // token is empty unless the lock was granted
	renew(ctx context.Context) string
	release(ctx context.Context) string
}

// callerEnv names the environment variable that makes this program run as a caller. It holds the caller's number, the
// start time of the run, the service's name and its address.
const callerEnv = "OTHERLOCKS_CALLER"

// startCallers runs each caller in its own process, so that it can be paused. The callers exit when ctx is done.
func startCallers(ctx context.Context, service string, history, log *os.File) (all []*exec.Cmd, err error) {
	self, err := os.Executable()
	began := now()
	for i := 0; i < callerCount && err == nil; i++ {
		p := exec.CommandContext(ctx, self)
		p.Env = append(os.Environ(), fmt.Sprintf("%s=%d %d %s", callerEnv, i, began, service))
		p.Stdout, p.Stderr = history, log
		in, pipeErr := p.StdinPipe()
		p.Cancel = func() error { return cmp.Or(in.Close(), os.ErrProcessDone) }
		p.WaitDelay = 5 * lease
		if err = cmp.Or(pipeErr, p.Start()); err == nil {
			all = append(all, p)
		}
	}
	return all, err
}

// A caller records the operations of one process.
type caller struct {
	number int64
	began  int64 // start of the run, as returned by now
	last   int64 // time of the latest stamp, in microseconds since began
}

// runCaller acquires and releases locks until its input ends.
func runCaller(settings string) {
	var c caller
	var service, addr string
	fmt.Sscan(settings, &c.number, &c.began, &service, &addr)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		cancel()
	}()

	l := services[service].client(ctx, addr)
	for ctx.Err() == nil {
		key := keys[rand.IntN(len(keys))]
		var token string
		c.call(ctx, "acquire", key, "wait 0", func(ctx context.Context) (result string) {
			token, result = l.acquire(ctx, key)
			return result
		})
		if token == "" {
			time.Sleep(10 * time.Millisecond)
			continue
		}

		switch rand.IntN(10) {
		case 0: // longer than the lease
			time.Sleep(lease * 3 / 2)
		case 1, 2, 3:
			c.call(ctx, "renew", key, "token "+token, l.renew)
			time.Sleep(lease / 2)
		default:
			time.Sleep(time.Duration(rand.IntN(20)) * time.Millisecond)
		}
		c.call(ctx, "release", key, "token "+token, l.release)
	}
}

// call runs do with a timeout, and prints it as one operation of the history.
func (c *caller) call(ctx context.Context, kind, key, args string, do func(context.Context) string) {
	ctx, cancel := context.WithTimeout(ctx, lease/2)
	defer cancel()
	called := c.stamp()
	result := do(ctx)
	fmt.Printf("%s c%d %s %s %s %s %s\n", kind, c.number, key, called, c.stamp(), args, result)
}

// stamp returns the current stamp, with a position that is unique across all callers.
func (c *caller) stamp() string {
	c.last = max(now()-c.began, c.last+1)
	return fmt.Sprintf("%d@%d", c.last*callerCount+c.number, c.last*1000)
}

// now reads the monotonic clock that all processes share, in microseconds.
func now() int64 {
	var t unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &t)
	return t.Nano() / 1000
}
