package sweep

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// NFS refuses an exclusive lock on a descriptor that is open only for reading.
func TestLockIsOpenForWriting(t *testing.T) {
	lock, err := correct.begin(t, planned(t.TempDir(), Range{})).lock.Stat()
	require.NoError(t, err)

	descriptors, _ := filepath.Glob("/proc/self/fd/*")
	i := slices.IndexFunc(descriptors, func(name string) bool {
		file, err := os.Stat(name)
		return err == nil && os.SameFile(file, lock)
	})
	link, err := os.Lstat(descriptors[i]) // Its permissions are the descriptor's access mode.
	require.NoError(t, err)
	require.NotZero(t, link.Mode()&0o200)
}
