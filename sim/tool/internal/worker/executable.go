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
// The hash is computed on the first call, which should happen early. On systems other than Linux, a later call could
// hash the wrong file if the program has been rebuilt in the meantime.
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

// Identity identifies the running executable, so that a parent can verify that its worker process runs the same code.
// On Linux, workers are started through /proc/self/exe and always match, so Identity returns 0 there. This avoids
// hashing the executable, which would double a worker's startup time.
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
