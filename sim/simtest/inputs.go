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

// declareInputs prevents go test from reusing a cached result after the client's code changes. The go command tracks
// the packages a test imports and the files it opens. It does not see the code of a guest or driver, because only child
// processes read those files.
//
// Call declareInputs after the runs finish, passing a time from before the client was compiled.
func declareInputs(ctx context.Context, a *adapter.Adapter, began time.Time) {
	switch {
	case a.Driver != "": // There is no way to list every file a driver might load.
		forbidReuse()
	case a.Guest:
		paths, err := wasm.Sources(ctx, a.Name)
		for _, path := range paths {
			declare(path)
		}
		// Disable caching if a file was edited during the test. The go command inspects the files only after the test
		// ends, so it would cache the result for a version of the code that never ran.
		if err != nil || slices.ContainsFunc(paths, func(path string) bool { return changedSince(path, began) }) {
			forbidReuse()
		}
	}
}

// changedSince reports whether path may have been modified after t. For a directory, it also checks the entries.
func changedSince(path string, t time.Time) bool {
	const resolution = 2 * time.Second // timestamp resolution of the coarsest file systems
	isNew := func(info fs.FileInfo, err error) bool { return err != nil || info.ModTime().After(t.Add(-resolution)) }
	entries, _ := os.ReadDir(path)
	return isNew(os.Stat(path)) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isNew(e.Info()) })
}

// forbidReuse defeats test caching by making the result depend on the test binary, which go test deletes afterward.
func forbidReuse() {
	if executable, err := os.Executable(); err == nil {
		declare(executable)
	}
}

// declare makes the cached test result depend on path, which must be absolute. If path is a directory, the result
// depends on all the files in it.
func declare(path string) {
	// The test cache tracks a file only if its path starts with the module's directory. To include files outside the
	// module, use a path of the form workDir/../../file. Resolve symbolic links first, because ".." refers to the
	// parent of the real directory.
	workDir, _ := os.Getwd()
	trueDir, _ := filepath.EvalSymlinks(workDir)
	if relative, err := filepath.Rel(trueDir, path); err == nil {
		path = strings.Join([]string{workDir, relative}, string(filepath.Separator)) // filepath.Join would remove "..".
	}
	if f, err := os.Open(path); err == nil {
		f.Close()
	}
}
