//go:build !unix

package main

// isBackgroundJob returns false, because only Unix has job control.
func isBackgroundJob(int) bool { return false }
