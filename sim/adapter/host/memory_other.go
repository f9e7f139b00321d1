//go:build !linux || !(amd64 || arm64)

package host

// CheckMemory does nothing on this platform.
func CheckMemory(int) error { return nil }
