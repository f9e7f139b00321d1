package wasm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/cache"
)

// Build compiles a guest and returns its adapter. pkg is [Full], or names a main package as the go command would in the
// working directory. Build needs the go command, except for Full if the environment variable TICKETING_FULL_WASM names
// the file that [Compile] has written for it.
//
// The first build of a guest takes many seconds. The most recently used results are kept in ticketing/wasm under
// [os.UserCacheDir]. The compiled code stays in memory until the process exits, so reuse the adapter.
func Build(ctx context.Context, pkg string) (*adapter.Adapter, error) {
	if file := os.Getenv(fullEnv); pkg == Full && file != "" {
		return Load(ctx, pkg, file)
	}
	code, err := compileCached(ctx, pkg)
	if err != nil {
		return nil, err
	}
	return load(ctx, pkg, code, nil)
}

// compileCached returns the code of a guest. It keeps the output file, so that the go command need not link it again.
func compileCached(ctx context.Context, pkg string) ([]byte, error) {
	workDir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	key := cache.Key([]byte(workDir + "\x00" + pkg))
	return cache.File(ctx, "wasm/linked", key, func(file string) error { return Compile(ctx, pkg, file) })
}

// Compile is the first half of [Build]: it writes the guest pkg to file as WebAssembly. goFlags are passed to go build.
func Compile(ctx context.Context, pkg, file string, goFlags ...string) error {
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	// Package guest links to functions of the runtime. The other flags make the code depend on the sources alone.
	build := []string{"build", "-C", compileDir(ctx, pkg), "-buildmode=c-shared", "-ldflags=-checklinkname=0",
		"-trimpath", "-race=false", "-cover=false", "-o", file}
	_, err = runGo(ctx, pkg, slices.Concat(build, inliningFlags(), goFlags)...)
	switch {
	case err == nil || ctx.Err() != nil:
		return cmp.Or(ctx.Err(), err)
	case pkg == Full:
		return fmt.Errorf("client full needs Go and a working directory in a module that has %s: %w", fullPackage, err)
	}
	return fmt.Errorf("cannot compile %s to WebAssembly: %w", pkg, err)
}

// compileDir returns the directory in which to compile pkg. The code names the main module, so [Full] would be another
// build in each module that depends on this one. It is compiled in its own module instead, unless that is vendored.
func compileDir(ctx context.Context, pkg string) string {
	if pkg != Full {
		return "."
	}
	dir, _ := runGo(ctx, pkg, "list", "-find", "-f", "{{.Module.Dir}}") // Compiling reports the same error.
	return cmp.Or(strings.TrimSpace(string(dir)), ".")
}

// Sources returns the paths from which [Build] compiles pkg, apart from the standard library: the directory of each
// package, the files that it embeds and their directories, and the go.mod of its module.
func Sources(ctx context.Context, pkg string) ([]string, error) {
	out, err := runGo(ctx, pkg, "list", "-deps", "-json=Dir,EmbedFiles,Module")
	if err != nil {
		return nil, fmt.Errorf("cannot list the sources of %s: %w", pkg, err)
	}

	var paths []string
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p struct {
			Dir        string
			EmbedFiles []string
			Module     *struct{ GoMod string } // nil in the standard library
		}
		if err := packages.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module == nil {
			continue
		}
		paths = append(paths, p.Dir)
		if p.Module.GoMod != "" { // A vendored module has none.
			paths = append(paths, p.Module.GoMod)
		}
		for _, name := range p.EmbedFiles {
			file := filepath.Join(p.Dir, name)
			paths = append(paths, file, filepath.Dir(file))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(paths))), nil
}

// runGo runs the go command with args on the guest pkg, and returns its output. The error is what it has printed.
func runGo(ctx context.Context, pkg string, args ...string) ([]byte, error) {
	if pkg == Full {
		pkg = fullPackage
	}
	run := func(env ...string) ([]byte, error) {
		cmd := exec.CommandContext(ctx, "go", slices.Concat(args, []string{"-buildvcs=false", "--", pkg})...)
		cmd.Env = slices.Concat(os.Environ(), []string{"GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0"}, env)
		out, err := cmd.Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
			err = errors.New(string(bytes.TrimSpace(exit.Stderr)))
		}
		return out, err
	}

	out, err := run()
	if err == nil || !strings.Contains(err.Error(), "build cache") {
		return out, err
	}
	// The go command refuses to work without a cache of its own, which is usually in the user's home.
	dir, tempErr := os.MkdirTemp("", "ticketing-go-build")
	if tempErr != nil {
		return nil, fmt.Errorf("%w; set GOCACHE to a writable directory", err)
	}
	defer os.RemoveAll(dir)
	return run("GOCACHE=" + dir)
}

// Load is the second half of [Build]: it returns the adapter for a file that [Compile] wrote for pkg. The guest sees
// only the environment variables in env, each of the form "key=value".
func Load(ctx context.Context, pkg, file string, env ...string) (*adapter.Adapter, error) {
	code, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return load(ctx, pkg, code, env)
}

func load(ctx context.Context, pkg string, code []byte, env []string) (*adapter.Adapter, error) {
	p, err := newProgram(ctx, code, env)
	if err != nil {
		return nil, fmt.Errorf("cannot load %s: %w", pkg, err)
	}
	return &adapter.Adapter{
		Name:      pkg,
		Sandboxed: true,
		Build:     p.hash,
		Cost:      100,
		WallClock: true,
		Guest:     true,
		Tuned:     pkg == Full,
		New:       func() adapter.Client { return &client{program: p, tuned: pkg == Full} },
		Traits: func(tuning any) trace.Traits {
			if pkg == Full {
				return withPauses(withCoreLimits(p.traits, tuning))
			}
			return withPauses(p.traits)
		},
	}, nil
}
