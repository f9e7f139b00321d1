//go:build !windows

package output

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/google/renameio/v2"
)

// notReplaceable lists the errors after which a file may still be writable. For example, it may be mounted into a
// container, or be in another user's directory.
var notReplaceable = []syscall.Errno{syscall.EBUSY, syscall.EROFS, syscall.EACCES, syscall.EPERM, syscall.ENAMETOOLONG}

// replace replaces the named file atomically if it can, and otherwise overwrites it.
func replace(name string, render func(io.Writer) error) error {
	err := writeAndRename(name, render)
	if errno, _ := errors.AsType[syscall.Errno](err); slices.Contains(notReplaceable, errno) {
		return writeThrough(name, render)
	}
	return err
}

// writeAndRename writes a temporary file, named ".NAME" followed by a number, and renames it. The file is created in
// its final directory, so that it inherits the group and the access control list of a shared volume.
func writeAndRename(name string, render func(io.Writer) error) error {
	f, err := renameio.NewPendingFile(name,
		renameio.WithTempDir(filepath.Dir(name)), renameio.WithPermissions(0o666), renameio.WithExistingPermissions())
	if err != nil {
		return err
	}
	defer f.Cleanup()
	if old, err := os.Stat(name); err == nil {
		owner := old.Sys().(*syscall.Stat_t)
		// Try to keep the old owner. Ignore errors, because only root may change a file's owner.
		_ = f.Chown(int(owner.Uid), int(owner.Gid))
	}
	if err := render(f); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}
