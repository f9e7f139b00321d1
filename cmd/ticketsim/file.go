package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"ticketing/sim/replay"
)

// readFile reads at most limit bytes of a file, which may be an endless device.
func readFile(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

// checkNew returns an error if the named file exists or its directory does not.
func checkNew(name string) error {
	if _, err := os.Stat(filepath.Dir(name)); err != nil {
		return err
	}
	if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%s: %w", name, fs.ErrExist))
	}
	return nil
}

// saveNew saves a replay file, unless that would overwrite a file.
func saveNew(name string, f *replay.File) error {
	if err := checkNew(name); err != nil {
		return err
	}
	return f.Save(name)
}
