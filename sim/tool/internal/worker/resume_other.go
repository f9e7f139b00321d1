//go:build !unix

package worker

import "os"

// keepRunning is a no-op on systems where signals cannot suspend a process.
func keepRunning(*os.Process) {}
