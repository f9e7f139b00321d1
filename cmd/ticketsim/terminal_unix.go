//go:build unix

package main

import "golang.org/x/sys/unix"

// isBackgroundJob reports whether fd is this process's controlling terminal, and has another job in the foreground.
func isBackgroundJob(fd int) bool {
	foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0) // It fails only for another process.
	return err == nil && foreground != own
}
