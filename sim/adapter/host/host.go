// Package host recognizes the limits of the machine that runs the simulator, so that no client is blamed for them.
//
// An error that wraps a [Limit] says nothing about the client: the same work may succeed once the limit is lifted. It
// never becomes a finding, and ticketsim exits with status 3.
package host

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"syscall"
)

// A Limit is an error that names a resource that the host or the simulator has run out of.
type Limit string

// Error returns the description of the limit.
func (l Limit) Error() string { return string(l) }

// The limits of the host.
const (
	Threads     Limit = "the host is out of processes and threads (ulimit -u or -v, or a container's limit)"
	Memory      Limit = "the host is out of memory or address space (ulimit -v or -d, or a container's limit)"
	Descriptors Limit = "the host is out of file descriptors (ulimit -n)"
	FileSize    Limit = "the host limits the size of files (ulimit -f)"
	Disk        Limit = "the host is out of disk space"
	CPUTime     Limit = "the host limits CPU time (ulimit -t)"
	Killed      Limit = "the host keeps killing a process, as it does when it is out of memory"
)

// Interrupted is the error of a run that was abandoned; see session.Interruptible. Like a limit of the host, it says
// nothing about the client, and the work can be repeated later.
const Interrupted Limit = "interrupted"

// Reached reports whether err wraps a [Limit].
func Reached(err error) bool {
	_, ok := errors.AsType[Limit](err)
	return ok
}

// signs lists how each limit shows: as an error number, or in the last words of a shell, compiler or runtime.
var signs = []struct {
	limit  Limit
	errnos []syscall.Errno
	words  string // a regular expression, which ignores case
}{
	{Threads, []syscall.Errno{syscall.EAGAIN}, "resource temporarily unavailable|cannot fork|create new OS thread"},
	{Descriptors, []syscall.Errno{syscall.EMFILE, syscall.ENFILE}, "too many open files"},
	{FileSize, []syscall.Errno{syscall.EFBIG}, "file too large|file size limit"},
	{Disk, []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT}, "no space left|disk quota"},
	{Memory, []syscall.Errno{syscall.ENOMEM},
		"out of memory|(cannot allocate|insufficient) memory|fatal (process )?OOM|could not (allocate|reserve)|" +
			"failed to (reserve|map segment)"},
	{Killed, nil, "signal: killed|killed signal"},
}

// Explain returns err with the [Limit] that caused it in front. If err wraps no system error that stands for a limit,
// or already wraps a Limit, Explain returns it unchanged.
func Explain(err error) error { return ExplainOutput(err, "") }

// ExplainOutput is like [Explain], but also looks for a limit in the output of the program that failed. Use it only
// for compilers and for programs that failed to start. A running client could excuse its crash by what it prints.
func ExplainOutput(err error, output string) error {
	if err == nil || Reached(err) {
		return err
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	for _, s := range signs {
		if slices.Contains(s.errnos, errno) || output != "" && regexp.MustCompile("(?i)"+s.words).MatchString(output) {
			return fmt.Errorf("%w: %v", s.limit, err)
		}
	}
	return err
}
