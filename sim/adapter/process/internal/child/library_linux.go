package child

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// publish copies the library into an in-memory file and returns its path. Descendants can load the file until this
// process exits. Unlike a cache file, it cannot be deleted or corrupted during a sweep. Its path is also free of spaces
// and colons, which LD_PRELOAD treats as separators.
func publish(code []byte) (path string, err error) {
	fd, err := unix.MemfdCreate(libraryName, unix.MFD_CLOEXEC)
	if err != nil {
		return "", os.NewSyscallError("memfd_create", err)
	}
	for len(code) > 0 {
		n, err := unix.Write(fd, code)
		if err != nil {
			unix.Close(fd)
			return "", fmt.Errorf("cannot copy the preload library to memory: %w", err)
		}
		code = code[n:]
	}

	// Look up our PID in procfs, because it differs from os.Getpid in a container that shares the host's procfs.
	self, err := os.Readlink("/proc/self")
	if err != nil {
		unix.Close(fd)
		return "", err
	}
	// Pad the path to a fixed width, because the size of the environment affects the child's memory addresses.
	const width = 32
	path = fmt.Sprintf("/proc/%s/fd/%d", self, fd)
	return strings.Repeat("/", width-len(path)) + path, nil
}
