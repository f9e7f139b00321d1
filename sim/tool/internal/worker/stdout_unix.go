//go:build unix

package worker

import "golang.org/x/sys/unix"

// isStdoutFull reports whether writing to stdout, the pipe to the parent, would block.
func isStdoutFull() bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(unix.Stdout), Events: unix.POLLOUT}}, 0)
	return err == nil && ready == 0
}
