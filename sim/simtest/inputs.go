package simtest

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm"
)

// declareInputs keeps go test from reusing a result after the code of a guest or a driver has changed. The go command
// notices only the packages that a test imports and the files that it opens, not what a child process reads. Call it
// after the runs, with a time before the client was compiled.
func declareInputs(ctx context.Context, a *adapter.Adapter, began time.Time) {
	switch {
	case a.Driver != "": // Nobody can list all that a driver may load.
		forbidReuse()
	case a.Guest:
		paths, err := wasm.Sources(ctx, a.Name)
		for _, path := range paths {
			declare(path)
		}
		// The go command looks at the files when the test has ended, so it would credit the result to an edit that was
		// saved meanwhile.
		if err != nil || slices.ContainsFunc(paths, func(path string) bool { return changedSince(path, began) }) {
			forbidReuse()
		}
	}
}

// changedSince reports whether the file at path, or one in that directory, may have changed after the given time.
func changedSince(path string, t time.Time) bool {
	const resolution = 2 * time.Second // of the coarsest file systems
	isNew := func(info fs.FileInfo, err error) bool { return err != nil || info.ModTime().After(t.Add(-resolution)) }
	entries, _ := os.ReadDir(path)
	return isNew(os.Stat(path)) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isNew(e.Info()) })
}

// forbidReuse makes the result of the test depend on its executable, which is gone when the go command runs again.
func forbidReuse() {
	if executable, err := os.Executable(); err == nil {
		declare(executable)
	}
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
