package sweep

import (
	"syscall"
	"time"
)

// cpuTime is the CPU time that this process has used.
func cpuTime() time.Duration {
	var created, ended, kernel, user syscall.Filetime
	process, err := syscall.GetCurrentProcess()
	if err == nil {
		err = syscall.GetProcessTimes(process, &created, &ended, &kernel, &user)
	}
	if err != nil {
		return 0
	}
	// Nanoseconds counts from 1970, and these times from zero: the difference of both is the same.
	epoch := (&syscall.Filetime{}).Nanoseconds()
	return time.Duration(kernel.Nanoseconds() - epoch + user.Nanoseconds() - epoch)
}
