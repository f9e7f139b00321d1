package clientlog

// tailBytes is the number of bytes that a Tail keeps. It is enough for the stack dump of a crash.
const tailBytes = 128 << 10

// A Tail is an io.Writer that keeps the last 128 KiB of what a process prints. The zero value is empty.
type Tail []byte

// Write appends p, and drops what no longer fits. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	all := append(*t, p...)
	*t = all[max(0, len(all)-tailBytes):]
	return len(p), nil
}
