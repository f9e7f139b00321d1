//go:build !linux && !darwin && !windows

package worker

// hasTracer reports false, because this system is not asked.
func hasTracer() bool { return false }
