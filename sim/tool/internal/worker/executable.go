package worker

import (
	"io"
	"os"
	"runtime"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// ExecutableHash returns a hash of the current executable, or 0 if the file cannot be read.
//
// Call it early: on systems other than Linux, it hashes whichever file is at the executable's path on the first call.
var ExecutableHash = sync.OnceValue(func() uint64 {
	name, err := executable()
	if err != nil {
		return 0
	}
	f, err := os.Open(name)
	if err != nil {
		return 0
	}
	defer f.Close()

	h := xxhash.New()
	if _, err := io.Copy(h, f); err != nil {
		return 0
	}
	return h.Sum64()
})

// Identity returns a value that a parent and its worker process compare to verify that they run the same executable. On
// Linux they always do, so Identity skips the hash, which would double the process startup cost.
func Identity() uint64 {
	if runtime.GOOS == "linux" {
		return 0
	}
	return ExecutableHash()
}

// executable returns a path to the current executable.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil // Refers to the running binary even after a rebuild.
	}
	return os.Executable()
}
