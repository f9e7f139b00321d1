package cache

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// moveCache makes os.UserCacheDir lie in dir, on every system.
func moveCache(t *testing.T, dir string) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, dir)
	}
}

// get returns the path that File has used for the test's entry, and whether it had to be built.
func get(t *testing.T) (path string, built bool) {
	data, err := File(t.Context(), "test", 1, func(file string) error {
		path = file
		if _, err := os.Stat(file); err == nil {
			return nil
		}
		built = true
		return os.WriteFile(file, []byte("compiled"), 0o600)
	})
	require.NoError(t, err)
	require.Equal(t, "compiled", string(data))
	return path, built
}

func TestDamagedEntryIsBuiltAgain(t *testing.T) {
	moveCache(t, t.TempDir())
	for name, damage := range map[string]func(file string) error{
		"cut short": func(file string) error { return os.Truncate(file, 3) },
		"changed":   func(file string) error { return os.WriteFile(file, []byte("compilex"), 0o600) },
		"a folder":  func(file string) error { return errors.Join(os.Remove(file), os.Mkdir(file, 0o700)) },
		"unchecked": func(file string) error { return os.Remove(filepath.Join(file, "../../checksum")) },
	} {
		file, _ := get(t)
		require.NoError(t, damage(file))
		_, built := get(t)
		require.True(t, built, name)
		_, built = get(t)
		require.False(t, built, "%s: the entry is not repaired", name)
	}
}

func TestFileNeedsNoCache(t *testing.T) {
	for _, home := range []string{"", os.DevNull} {
		moveCache(t, home)
		file, _ := get(t)
		require.NoFileExists(t, file)
	}

	t.Setenv("TMPDIR", os.DevNull)
	t.Setenv("TMP", os.DevNull)
	_, err := File(t.Context(), "test", 1, func(string) error { return nil })
	require.ErrorContains(t, err, "set TMPDIR")
}

func TestEvict(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"b", "c", "a"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, name, "content"), 0o700))
		require.NoError(t, os.Chtimes(filepath.Join(dir, name), time.Time{}, time.Unix(1e9+60*int64(i), 0)))
	}

	evict(dir, 2)
	left, err := fs.Glob(os.DirFS(dir), "*")
	require.NoError(t, err)
	require.Equal(t, []string{"a", "c"}, left)
}
