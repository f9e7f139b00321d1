package child

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// publish puts the code of the library into a file in the memory of this process, where it stays until that exits. It
// returns a path by which descendants can load it. Unlike a file in the cache, this one cannot be deleted or damaged
// during a sweep, and its path has no spaces or colons, which LD_PRELOAD cannot express.
func publish(code []byte) (path string, err error) {
	fd, err := unix.MemfdCreate(libraryName, unix.MFD_CLOEXEC)
	if err != nil {
		return "", os.NewSyscallError("memfd_create", err)
	}
	if n, err := unix.Write(fd, code); n < len(code) {
		unix.Close(fd)
		return "", fmt.Errorf("cannot copy the preload library to memory: %v", err)
	}

	// In a container that shares the procfs of its host, the name of this process there is not its own ID.
	self, err := os.Readlink("/proc/self")
	if err != nil {
		unix.Close(fd)
		return "", err
	}
	// The width is fixed because the size of the environment affects addresses.
	const width = 32
	path = fmt.Sprintf("/proc/%s/fd/%d", self, fd)
	return strings.Repeat("/", width-len(path)) + path, nil
}
