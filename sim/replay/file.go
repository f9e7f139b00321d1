package replay

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// ReadFile reads a file, or its first bytes: it may be a device without an end.
func ReadFile(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, most))
}

// WriteFile writes a new file, whole or not at all. A file that exists is an error: nothing is overwritten.
func WriteFile(name string, text []byte) error {
	if err := CheckNew(name); err != nil {
		return err
	}
	return ReplaceFile(name, text)
}

// ReplaceFile writes a file, whole or not at all.
func ReplaceFile(name string, text []byte) error {
	// It is written beside its name and then renamed.
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+"-*")
	if err != nil {
		return fmt.Errorf("%s: %w", name, errors.Unwrap(err))
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return err
}

// RenderFile is ReplaceFile with the text that render writes.
func RenderFile(name string, render func(io.Writer) error) error {
	var text bytes.Buffer
	if err := render(&text); err != nil {
		return err
	}
	return ReplaceFile(name, text.Bytes())
}

// CheckNew returns an error if WriteFile cannot write the file, so that this shows before there is something to write.
func CheckNew(name string) error {
	if _, err := os.Stat(filepath.Dir(name)); err != nil {
		return err
	}
	if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%s: %w", name, fs.ErrExist))
	}
	return nil
}
