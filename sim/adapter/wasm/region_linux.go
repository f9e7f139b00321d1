//go:build amd64 || arm64

package wasm

import (
	"os"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"ticketing/sim/adapter/host"
)

// A region is the backing store for a [memory]. Its snapshot is a copy-on-write file mapping, so a run pays only for
// the pages it touches.
type region struct{ mapped []byte }

// mapping keeps two regions from counting on the same free address space.
var mapping sync.Mutex

func newRegion() (region, error) {
	mapping.Lock()
	defer mapping.Unlock()
	if err := host.CheckMemory(memoryMax); err != nil {
		return region{}, err
	}
	mapped, err := unix.Mmap(-1, 0, memoryMax, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	return region{mapped}, err
}

func (r *region) resize(size int) []byte { return r.mapped[:size:size] }

// snapshot saves the first size bytes.
func (r *region) snapshot(size int) error {
	fd, err := unix.MemfdCreate("guest", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), "guest")
	defer f.Close() // the mapping keeps the file alive

	if _, err := f.Write(r.mapped[:size]); err != nil {
		return err
	}
	_, err = unix.MmapPtr(fd, 0, unsafe.Pointer(&r.mapped[0]), uintptr(size), unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_FIXED)
	return err
}

// revert restores the first size bytes from the snapshot, zeroing any that lie beyond it.
func (r *region) revert(size int) error { return unix.Madvise(r.mapped[:size], unix.MADV_DONTNEED) }

// Free releases the storage. Further calls do nothing.
func (r *region) Free() {
	unix.Munmap(r.mapped)
	r.mapped = nil
}
