package clientlog

// tailBytes is the capacity of a Tail. It is large enough for a crash's stack dump.
const tailBytes = 128 << 10

// A Tail is an io.Writer that keeps the last 128 KiB written to it. The zero value is ready to use.
type Tail []byte

// Write appends p, discarding the oldest bytes if necessary. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	all := append(*t, p...)
	*t = all[max(0, len(all)-tailBytes):]
	return len(p), nil
}
