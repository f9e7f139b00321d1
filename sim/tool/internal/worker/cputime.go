//go:build !windows

package worker

import (
	"syscall"
	"time"
)

// cpuTime returns the user and system time that this process has used, or 0 if it is not available.
func cpuTime() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
