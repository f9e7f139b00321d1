package simtest

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm"
)

// declareInputs keeps go test from reusing a result after the code of a guest or a driver has changed. The go command
// notices only the packages that a test imports and the files that it opens, not what a child process reads.
func declareInputs(ctx context.Context, a *adapter.Adapter) error {
	switch {
	case a.Driver != "":
		// Nobody can list all that a driver may load. This directory is another one for each go command, so the result
		// is never reused.
		declare("/proc/self")
	case a.Guest:
		paths, err := wasm.Sources(ctx, a.Name)
		if err != nil {
			return err
		}
		for _, path := range paths {
			declare(path)
		}
	}
	return nil
}

// declare makes the result of the test depend on the file at the absolute path, or on all files of that directory.
func declare(path string) {
	// The go command ignores files outside the module of the test, such as those of a module that replaces another. It
	// goes by how a path starts, so spell this one from the working directory, with as many ".." as it takes. Those
	// lead upwards from the true directory, not from a symbolic link to it.
	workDir, _ := os.Getwd()
	trueDir, _ := filepath.EvalSymlinks(workDir)
	if relative, err := filepath.Rel(trueDir, path); err == nil {
		path = strings.Join([]string{workDir, relative}, string(filepath.Separator)) // filepath.Join would undo it.
	}
	if f, err := os.Open(path); err == nil {
		f.Close()
	}
}
