package worker

import (
	"syscall"
	"time"
)

// cpuTime returns the user and system time that this process has used, or 0 if it is not available.
func cpuTime() time.Duration {
	var created, exited, kernel, user syscall.Filetime
	process, err := syscall.GetCurrentProcess()
	if err == nil {
		err = syscall.GetProcessTimes(process, &created, &exited, &kernel, &user)
	}
	if err != nil {
		return 0
	}

	// These values are durations, but Nanoseconds treats them as dates and shifts them to the Unix epoch. Undo that.
	epoch := (&syscall.Filetime{}).Nanoseconds()
	return time.Duration(kernel.Nanoseconds() - epoch + user.Nanoseconds() - epoch)
}
