//go:build !linux && !darwin && !windows

package worker

// hasTracer always returns false, because debugger detection is not implemented on this system.
func hasTracer() bool { return false }
