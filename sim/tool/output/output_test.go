//go:build linux || darwin

package output

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func requireText(t *testing.T, name, want string) {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, want, string(text))
}

func TestRegularFileIsReplacedAtomically(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("a", []byte("old"), 0o600))
	err := Write("a", func(w io.Writer) error {
		w.Write(make([]byte, 1<<20))
		return errors.New("cannot render")
	})
	require.EqualError(t, err, "write a: cannot render")
	requireText(t, "a", "old")

	require.NoError(t, WriteBytes("a", []byte("new")))
	requireText(t, "a", "new")
	info, err := os.Stat("a")
	require.NoError(t, err)
	require.Equal(t, fs.FileMode(0o600), info.Mode())
	require.ErrorIs(t, Reserve("a"), fs.ErrExist)

	require.NoError(t, Remove("a"))
	left, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, left)
	require.EqualError(t, WriteBytes("none/a", nil), "write none/a: no such file or directory")
}

func TestFileWithoutRoomForATemporaryName(t *testing.T) {
	t.Chdir(t.TempDir())
	name := strings.Repeat("n", 255)
	require.NoError(t, WriteBytes(name, []byte("text")))
	requireText(t, name, "text")
}

func TestLinkStays(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink("target", "link"))
	require.NoError(t, Reserve("link"))
	require.ErrorIs(t, CheckNew("link"), fs.ErrExist)
	for _, text := range []string{"longer", "short"} {
		require.NoError(t, WriteBytes("link", []byte(text)))
		requireText(t, "target", text)
	}
	require.NoError(t, Remove("link"))
	requireText(t, "link", "")
}

func TestPipeStays(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, syscall.Mkfifo("pipe", 0o600))
	require.NoError(t, Reserve("pipe"), "it must not wait for a reader")
	require.NoError(t, Remove("pipe"))

	written := make(chan error)
	go func() { written <- WriteBytes("pipe", []byte("text")) }()
	requireText(t, "pipe", "text")
	require.NoError(t, <-written)
	require.True(t, IsStream("pipe"))
}
