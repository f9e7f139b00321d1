package worker

import (
	"io"
	"os"
	"runtime"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// ExecutableHash returns a hash of the executable of this process, or 0 if that cannot be read.
//
// Outside Linux, it is that of the file at the time of the first call, so make that call early.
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

// Identity returns a value that differs between a parent and its worker process if the executable was replaced between
// their starts. That cannot happen on Linux, which is spared the hash: it would double the cost of starting a process.
func Identity() uint64 {
	if runtime.GOOS == "linux" {
		return 0
	}
	return ExecutableHash()
}

// executable returns a path of the executable of this process.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil // This is the running code, even if the file has been rebuilt meanwhile.
	}
	return os.Executable()
}
