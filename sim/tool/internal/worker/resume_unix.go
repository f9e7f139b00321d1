//go:build unix

package worker

import (
	"os"
	"syscall"
	"time"
)

// keepRunning resumes p every second until it has been waited for. If a signal from outside stopped a worker process,
// its watchdog would stop too, and the parent would wait for ever.
func keepRunning(p *os.Process) {
	for p.Signal(syscall.SIGCONT) == nil {
		time.Sleep(time.Second)
	}
}
