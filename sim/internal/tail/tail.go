// Package tail keeps the end of what a process or a guest prints.
package tail

// Size is the number of bytes that a Buffer keeps. It is enough for the stack dump of a crash.
const Size = 128 << 10

// A Buffer is an io.Writer that keeps the last [Size] bytes. The zero value is empty.
type Buffer []byte

// Write appends p, and drops what no longer fits. It never fails.
func (b *Buffer) Write(p []byte) (int, error) {
	all := append(*b, p...)
	*b = all[max(0, len(all)-Size):]
	return len(p), nil
}
