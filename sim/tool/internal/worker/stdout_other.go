//go:build !unix

package worker

// isStdoutFull reports false, because this system cannot be asked whether a write to a pipe would block.
func isStdoutFull() bool { return false }
