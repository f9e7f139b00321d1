//go:build unix

package main

import (
	"os/signal"
	"syscall"
)

// Ignore SIGTTIN and SIGTTOU so that ticketd is not suspended when it uses the terminal as a background job. Reads fail
// with EIO instead.
func init() { signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU) }
