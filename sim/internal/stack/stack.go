// Package stack parses Go stack dumps for panic, crash and hang reports. Stacks are never used to assign blame, because
// the cluster already tracks whether client code was running.
package stack

import (
	"fmt"
	"path"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// framesMax is the maximum number of frames to report.
const framesMax = 8

// A Frame is one entry in a stack trace.
type Frame struct{ Function, File, Line string }

var frame = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*):(\d+)`)

// Top returns up to eight distinct frames from the first goroutine in dump, innermost first. It skips runtime and
// system call frames and, if the goroutine is panicking, the panic handlers.
func Top(dump string) (frames []Frame) {
	_, dump, _ = strings.Cut("\n"+dump, "\ngoroutine ")
	dump, _, _ = strings.Cut(dump, "\n\n")
	if i := strings.LastIndex(dump, "\npanic("); i >= 0 { // A handler may have panicked again.
		dump = dump[i:]
	}

	for _, m := range frame.FindAllStringSubmatch(dump, -1) {
		f := Frame{Function: m[1], File: m[2], Line: m[3]}
		if !inRuntime.MatchString(f.Function) && len(frames) < framesMax && !slices.Contains(frames, f) {
			frames = append(frames, f)
		}
	}
	return frames
}

var inRuntime = regexp.MustCompile(`^(panic$|runtime\.|internal/|syscall\.|os\.)`)

// OfPanic returns the [Top] frames of the panic the calling goroutine is recovering from. The result is never empty.
func OfPanic() []Frame { return Top(string(debug.Stack())) }

// Lines formats each frame as one line. It omits the file's directory, which varies between machines and is implied by
// the function's package.
func Lines(frames []Frame) (lines []string) {
	for _, f := range frames {
		lines = append(lines, fmt.Sprintf("at %s, %s:%s", f.Function, path.Base(f.File), f.Line))
	}
	return lines
}
