// Package stack turns Go stack dumps into the evidence of a panic, a crash or a hang. A stack never decides who is to
// blame: the cluster knows whether it was inside a client.
package stack

import (
	"fmt"
	"path"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// framesMax is the number of frames that are evidence.
const framesMax = 8

// A Frame is a place in a function.
type Frame struct{ Function, File, Line string }

var frame = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*):(\d+)`)

// Top returns up to eight of the innermost distinct frames of the first goroutine in dump. It leaves out those of the
// Go runtime and its system calls and, if the goroutine is panicking, those that handle the panic.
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

// OfPanic returns the [Top] of the panic that the calling goroutine is recovering from. There is at least one frame.
func OfPanic() []Frame { return Top(string(debug.Stack())) }

// Lines describes each frame in a line. It omits the directory of the file, which depends on the machine, and which the
// package of the function implies.
func Lines(frames []Frame) (lines []string) {
	for _, f := range frames {
		lines = append(lines, fmt.Sprintf("at %s, %s:%s", f.Function, path.Base(f.File), f.Line))
	}
	return lines
}
