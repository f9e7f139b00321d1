//go:build unix

package worker

import (
	"os"
	"syscall"
	"time"
)

// keepRunning sends SIGCONT to p every second until p is reaped. Otherwise an external signal could suspend the worker
// process along with its watchdog, leaving the parent waiting forever.
func keepRunning(p *os.Process) {
	for p.Signal(syscall.SIGCONT) == nil {
		time.Sleep(time.Second)
	}
}
