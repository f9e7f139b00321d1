package wasm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// Build compiles a guest and returns its adapter. pkg is [Full], or names a main package as the go command would in the
// working directory. Build needs the go command.
//
// The first build of a guest takes many seconds. The most recently used results are kept in ticketing/wasm under
// [os.UserCacheDir]. The compiled code stays in memory until the process exits, so reuse the adapter.
func Build(ctx context.Context, pkg string) (*adapter.Adapter, error) {
	if pkg == Full && embeddedFull != nil {
		return load(ctx, pkg, embeddedFull, nil)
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
	dir, err := cacheEntry("linked", hash([]byte(workDir+"\x00"+pkg)))
	if err != nil {
		if dir, err = os.MkdirTemp("", "ticketing-wasm"); err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
	}

	lock := flock.New(filepath.Join(dir, "lock"))
	if _, err := lock.TryLockContext(ctx, 50*time.Millisecond); err != nil {
		return nil, err
	}
	defer lock.Unlock()

	file := filepath.Join(dir, "guest.wasm")
	if err := Compile(ctx, pkg, file); err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// Compile is the first half of [Build]: it writes the guest pkg to file as WebAssembly. goFlags are passed to go build.
func Compile(ctx context.Context, pkg, file string, goFlags ...string) error {
	path := pkg
	if pkg == Full {
		path = fullPackage
	}

	// Package guest links to functions of the runtime. The other flags make the code depend on the sources alone.
	build := []string{"build", "-buildmode=c-shared", "-ldflags=-checklinkname=0", "-trimpath", "-buildvcs=false",
		"-race=false", "-cover=false", "-o", file}
	cmd := exec.CommandContext(ctx, "go", slices.Concat(build, inliningFlags(), goFlags, []string{"--", path})...)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case len(out) > 0:
		err = errors.New(string(bytes.TrimSpace(out)))
	}
	if pkg == Full {
		return fmt.Errorf("client %s needs Go and a working directory in a module that has %s: %w", pkg, path, err)
	}
	return fmt.Errorf("cannot compile %s to WebAssembly: %w", pkg, err)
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
