//go:build unix

package main

import (
	"os/signal"
	"syscall"
)

// A background job that touches its terminal is stopped, unless it ignores these signals. Its reads then fail with EIO.
func init() { signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU) }
