package worker

import (
	"os"
	"regexp"
)

// tracerLine matches the line of /proc/self/status that names a tracer; see proc_pid_status(5).
var tracerLine = regexp.MustCompile(`(?m)^TracerPid:\s*[1-9]`)

// hasTracer reports whether another process controls this one through ptrace.
func hasTracer() bool {
	status, err := os.ReadFile("/proc/self/status")
	return err == nil && tracerLine.Match(status)
}
