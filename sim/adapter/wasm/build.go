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
	"regexp"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/internal/cache"
)

// Build compiles a guest and returns its adapter. pkg is either [Full] or a main package, which the go command resolves
// from the working directory. Build requires the go command unless pkg is Full and the TICKETING_FULL_WASM environment
// variable points to a file produced by [Compile].
//
// A guest's first build takes many seconds, so recent builds are cached in ticketing/wasm under [os.UserCacheDir].
// Compiled code stays in memory until the process exits, so callers should reuse the adapter.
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

// compileCached compiles a guest and returns its code. It caches the output file so the go command can skip relinking.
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
	dir, err := compileDir(ctx, pkg)
	if host.Reached(err) { // The build will report any other error.
		return err
	}
	// -checklinkname=0 lets package guest link to runtime internals. The remaining flags make the build reproducible.
	build := []string{"build", "-C", dir, "-buildmode=c-shared", "-ldflags=-checklinkname=0",
		"-trimpath", "-race=false", "-cover=false", "-o", file}
	_, err = runGo(ctx, pkg, slices.Concat(build, inliningFlags(), goFlags)...)
	switch {
	case err == nil || ctx.Err() != nil || host.Reached(err):
		return cmp.Or(ctx.Err(), err)
	case pkg == Full && strings.Contains(err.Error(), "is not in std"):
		return errors.New("this client is compiled from its source, which Go cannot find from here: " +
			"change to a clone of the repository, or to a module that requires it")
	}
	return fmt.Errorf("cannot compile %s to WebAssembly: %w", pkg, err)
}

// compileDir returns the directory in which to compile pkg.
//
// We compile [Full] in its own module so that it has the same hash in every project. (A Go binary embeds the name of
// the main module.) Other guests, and vendored copies of Full, use the working directory.
func compileDir(ctx context.Context, pkg string) (string, error) {
	if pkg != Full {
		return ".", nil
	}
	dir, err := runGo(ctx, pkg, "list", "-find", "-f", "{{.Module.Dir}}")
	return cmp.Or(strings.TrimSpace(string(dir)), "."), err
}

// Sources returns the paths that [Build] reads to compile pkg and its dependencies, excluding the standard library. The
// result includes package directories, go.mod files, embedded files and the directories that contain those embedded
// files.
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
			Module     *struct{ GoMod string } // nil for standard library packages
		}
		if err := packages.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module == nil {
			continue
		}
		paths = append(paths, p.Dir)
		if p.Module.GoMod != "" { // vendored modules have no go.mod
			paths = append(paths, p.Module.GoMod)
		}
		for _, name := range p.EmbedFiles {
			file := filepath.Join(p.Dir, name)
			paths = append(paths, file, filepath.Dir(file))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(paths))), nil
}

// runGo runs the go command on a guest package and returns the command's stdout. If the command fails, the error
// contains its stderr.
func runGo(ctx context.Context, pkg string, args ...string) ([]byte, error) {
	if pkg == Full {
		pkg = fullPackage
	}
	run := func(env ...string) ([]byte, error) {
		cmd := exec.CommandContext(ctx, "go", slices.Concat(args, []string{"-buildvcs=false", "--", pkg})...)
		cmd.Env = slices.Concat(os.Environ(), []string{"GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0"}, env)
		out, err := cmd.Output()
		return out, goError(err)
	}

	out, err := run()
	if err == nil || !strings.Contains(err.Error(), "build cache") {
		return out, err
	}
	// The go command requires a build cache, which is normally under the home directory. Retry with a temporary one.
	dir, tempErr := os.MkdirTemp("", "ticketing-go-build")
	if tempErr != nil {
		return nil, fmt.Errorf("%w; set GOCACHE to a writable directory", err)
	}
	defer os.RemoveAll(dir)
	return run("GOCACHE=" + dir)
}

// diagnostic matches a compiler's message about the source code, which may quote any text.
var diagnostic = regexp.MustCompile(`\.go:\d+:\d+: `)

// goError replaces the exit status of the go command with its stderr, and names any limit of the host that stopped it.
func goError(err error) error {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return host.Explain(err)
	}
	text := cmp.Or(string(bytes.TrimSpace(exit.Stderr)), err.Error())
	short := fmt.Errorf("the go command printed %.160q", text) // The rest may be a long stack dump.
	if limit := host.ExplainOutput(short, text); host.Reached(limit) && !diagnostic.MatchString(text) {
		return limit
	}
	return errors.New(text)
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
		GoVersion: goVersion(code),
		Cost:      100,
		WallClock: true,
		Guest:     true,
		Tuned:     pkg == Full,
		New:       func() adapter.Client { return &client{program: p, tuned: pkg == Full} },
		Traits: func(tuning any) trace.Traits {
			if pkg == Full {
				return withPauses(core.Traits(tuning))
			}
			return withPauses(p.traits)
		},
	}, nil
}

// goVersion returns the Go release that the linker recorded in a module's "producers" section, or "" if there is none.
func goVersion(code []byte) string {
	const header = "\x09producers\x02\x08language\x01\x02Go" // the section's name and the start of its first field
	all, _ := cutSections(code)
	for _, s := range all {
		if rest, ok := bytes.CutPrefix(s.data, []byte(header)); ok {
			version, _, _ := cutSized(rest)
			return string(version)
		}
	}
	return ""
}
