//go:build !unix

package worker

// isStdoutFull always returns false, because this system cannot report whether a pipe write would block.
func isStdoutFull() bool { return false }
