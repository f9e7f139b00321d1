// Package output writes the files that commands produce, following Unix conventions: a regular file is replaced
// atomically where the system allows it, and a device, pipe or symbolic link is written through.
package output

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// standard holds copies of the standard output and error, because a program may redirect os.Stdout in place.
var standard = []*os.File{new(*os.Stdout), new(*os.Stderr)}

// standardStream returns the standard stream that name refers to, or nil.
func standardStream(name string) *os.File {
	named, err := os.Stat(name)
	if err != nil {
		return nil
	}
	for _, f := range standard {
		if open, err := f.Stat(); err == nil && os.SameFile(open, named) {
			return f
		}
	}
	return nil
}

// IsStream reports whether name leads to a device, a pipe, or this process's standard output or error. Writing to a
// stream destroys nothing, and what was written cannot be read back.
func IsStream(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir() && (!info.Mode().IsRegular() || standardStream(name) != nil)
}

// Write sends the output of render to the named file. It may call render twice. Any error is an [*fs.PathError].
func Write(name string, render func(io.Writer) error) error {
	err := write(name, func(f io.Writer) error {
		w := bufio.NewWriter(f)
		return cmp.Or(render(w), w.Flush())
	})
	if err == nil {
		return nil
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno // The rest of err may name a temporary file, which means nothing to the user.
	}
	return &fs.PathError{Op: "write", Path: name, Err: err}
}

func write(name string, render func(io.Writer) error) error {
	// Opening a standard stream again would truncate a redirected file, and fails for a socket or another user's pipe.
	if f := standardStream(name); f != nil {
		return render(f)
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return writeThrough(name, render)
	}
	return replace(name, render)
}

func writeThrough(name string, render func(io.Writer) error) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
	if err != nil {
		return err
	}
	return cmp.Or(render(f), f.Close())
}

// WriteBytes is like [Write] for contents that are already in memory.
func WriteBytes(name string, data []byte) error {
	return Write(name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// CheckNew returns an error that wraps [fs.ErrExist] if writing to name would replace a file.
func CheckNew(name string) error {
	switch _, err := os.Stat(name); {
	case errors.Is(err, fs.ErrNotExist), IsStream(name):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%s: %w", name, fs.ErrExist)
}

// Reserve is like [CheckNew], but also creates an empty file, so that a long command learns at its start whether it can
// save its result. It leaves a stream alone.
func Reserve(name string) error {
	if err := CheckNew(name); err != nil || IsStream(name) {
		return err
	}
	return WriteBytes(name, nil)
}

// Remove discards what was written to name. It deletes a regular file, empties the target of a symbolic link, and
// leaves a stream alone. A missing file is not an error.
func Remove(name string) error {
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) || IsStream(name) {
		return nil
	}
	if _, err := os.Readlink(name); err == nil {
		return os.Truncate(name, 0)
	}
	return os.Remove(name)
}
