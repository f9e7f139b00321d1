//go:build amd64 || arm64

package host

import (
	"fmt"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// The Go runtime aborts the process when the host refuses it memory or a thread. The functions in this file ask first,
// in a way that can fail.

const (
	// heapBytes is the address space that is kept free for the Go heap, which grows 64 MiB at a time.
	heapBytes = 256 << 20
	// threadBytes is the address space that a thread takes in a program that is linked with glibc: a stack and a malloc
	// arena.
	threadBytes = (8 + 64) << 20
)

// CheckMemory returns an error that wraps [Memory] unless this process can map the given number of bytes, and still has
// room for its heap to grow.
func CheckMemory(bytes int) error {
	bytes += heapBytes
	probe, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return fmt.Errorf("%w: the simulator needs another %d MiB", Memory, bytes>>20)
	}
	return unix.Munmap(probe)
}

// ReserveThreads makes sure that the Go runtime has n threads for goroutines, or returns an error that wraps a [Limit].
// The runtime keeps idle threads, so this process can still report a limit after its children have used up the rest.
func ReserveThreads(n int) error {
	if err := CheckMemory(n * threadBytes); err != nil {
		return err
	}
	if free := countFreeTasks(n); free < n {
		return fmt.Errorf("%w: the simulator needs another %d threads, and %d are left", Threads, n, free)
	}

	var locked sync.WaitGroup
	locked.Add(n)
	for range n {
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
		}()
	}
	locked.Wait()
	return nil
}

// countFreeTasks returns how many more processes or threads the host allows, up to n. It has to try, because a
// container cannot see all the limits that apply to it. Each child exits at once, but counts until it is reaped.
func countFreeTasks(n int) (free int) {
	for ; free < n; free++ {
		pid, _, errno := unix.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
		if errno != 0 {
			break
		}
		if pid == 0 {
			unix.RawSyscall(unix.SYS_EXIT_GROUP, 0, 0, 0)
		}
		// An ordinary system call could make the runtime start a thread, while there is no room for one.
		defer unix.RawSyscall6(unix.SYS_WAIT4, pid, 0, 0, 0, 0, 0)
	}
	return free
}
