package apptest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// A recorder is a World's testing.TB. It keeps failures and log lines in the run's result, because a seed runs many
// times while it shrinks, and only one of those runs is shown.
type recorder struct {
	testing.TB
	world    *World
	cleanups []func() // guarded by World.mu
}

func (r *recorder) Context() context.Context { return r.world.ctx }
func (r *recorder) Output() io.Writer        { return r }

func (r *recorder) Log(args ...any)                 { fmt.Fprintln(r, args...) }
func (r *recorder) Logf(format string, args ...any) { fmt.Fprintf(r, format, args...) }

func (r *recorder) Write(text []byte) (int, error) {
	w := r.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for line := range strings.Lines(string(text)) {
		w.note(event{role: logLine}, "log: "+strings.TrimRight(line, "\r\n"))
	}
	return len(text), nil
}

func (r *recorder) Fail()                             { r.fail("") }
func (r *recorder) Error(args ...any)                 { r.fail(fmt.Sprintln(args...)) }
func (r *recorder) Errorf(format string, args ...any) { r.fail(fmt.Sprintf(format, args...)) }
func (r *recorder) FailNow()                          { r.Fail(); runtime.Goexit() }
func (r *recorder) Fatal(args ...any)                 { r.Error(args...); runtime.Goexit() }
func (r *recorder) Fatalf(format string, args ...any) { r.Errorf(format, args...); runtime.Goexit() }

func (r *recorder) Failed() bool {
	r.world.mu.Lock()
	defer r.world.mu.Unlock()
	return r.world.result.failure != ""
}

// fail fails the run, unless the calling goroutine belongs to a crashed process. That goroutine would not exist after a
// real crash, and typically complains about ErrCrashed.
func (r *recorder) fail(text string) {
	g, w := currentGoroutine(), r.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if g.process >= 0 && g.process < len(w.processes) && w.processes[g.process].hasCrashed() {
		return
	}
	text = strings.TrimRight(ownFrame.ReplaceAllString(text, ""), " \n")
	w.fail(cmp.Or(text, "the program failed without a message"+here()))
}

// ownFrame matches a line of testify's Error Trace that names this package or the start of a goroutine.
var ownFrame = regexp.MustCompile(`(?m)^\t\s+\S*(/sim/apptest/[a-z]+\.go|runtime/asm_\w+\.s):\d+\n`)

// guard calls f, and fails the run unless f returns nil. The prefix introduces the failure.
func (r *recorder) guard(prefix string, f func() error) {
	hasReturned := false
	defer func() {
		if v := recover(); v != nil {
			r.failPanic(v, fmt.Sprintf("%spanic: %v%s", prefix, v, here()))
		} else if !hasReturned && !r.Skipped() {
			r.fail(prefix + "a goroutine exited without returning" + here())
		}
	}()
	if err := f(); err != nil {
		r.fail(prefix + err.Error())
	}
	hasReturned = true
}

// failPanic fails the run for a panic with the value v. A crashed process may panic with the error that the crash
// causes, but any other panic is a bug in how it stops.
func (r *recorder) failPanic(v any, text string) {
	_, isError := v.(error)
	_, isRuntimeError := v.(runtime.Error)
	if isError && !isRuntimeError {
		r.fail(text)
	} else {
		r.world.withLock(func() { r.world.fail(text) })
	}
}

// here returns a line break and the program's lines on the caller's stack, or "" if there are none.
func here() string {
	if place := currentGoroutine().place(framesMax); place != "" {
		return "\n    at " + place
	}
	return ""
}

func (r *recorder) Cleanup(f func()) { r.world.withLock(func() { r.cleanups = append(r.cleanups, f) }) }

// cleanUp runs the functions passed to Cleanup, the latest first. They run while the world still exists, so that the
// limit applies to them, and their failures count.
func (r *recorder) cleanUp() {
	var last func()
	r.world.withLock(func() {
		if n := len(r.cleanups); n > 0 {
			last, r.cleanups = r.cleanups[n-1], r.cleanups[:n-1]
		}
	})
	if last != nil {
		defer r.cleanUp() // even if last calls FailNow
		r.guard("cleanup: ", func() error { last(); return nil })
	}
}
