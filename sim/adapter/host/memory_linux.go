//go:build amd64 || arm64

package host

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// heapBytes is the address space that is kept free for the Go heap, which grows 64 MiB at a time.
const heapBytes = 256 << 20

// CheckMemory returns an error that wraps [Memory] unless this process can map the given number of bytes, and still has
// room for its heap to grow. Call it before a large allocation, because the Go runtime aborts if the host refuses one.
func CheckMemory(bytes int) error {
	bytes += heapBytes
	probe, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return fmt.Errorf("%w: the simulator needs another %d MiB", Memory, bytes>>20)
	}
	return unix.Munmap(probe)
}
