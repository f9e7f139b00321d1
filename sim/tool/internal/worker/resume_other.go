//go:build !unix

package worker

import "os"

// keepRunning does nothing, because this system has no signal that stops a process.
func keepRunning(*os.Process) {}
