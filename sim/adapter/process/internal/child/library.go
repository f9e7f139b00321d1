package child

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"io/fs"
	"math/bits"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/internal/cache"
)

//go:embed preload/*.c preload/*.h
var sources embed.FS

const compilerFlags = "-std=gnu23 -O1 -shared -fPIC -fvisibility=hidden -U_FORTIFY_SOURCE -pthread -ldl"

// libraryName is the name of the preload library as it appears in /proc/PID/maps.
const libraryName = "ticketing-preload"

// Library returns a path to the preload library that remains valid until this process exits. If the library is not in
// the user's cache, it is built with [Compiler]. Possible errors include [ErrUnsupported] and [ErrNoCompiler].
func Library(ctx context.Context) (string, error) {
	if runtime.GOOS != "linux" || bits.UintSize != 64 {
		return "", &Error{Kind: ErrUnsupported, Detail: "this is " + runtime.GOOS + "/" + runtime.GOARCH}
	}
	code, err := cache.File(ctx, "preload", libraryKey(), func(file string) error {
		if _, err := os.Stat(file); err == nil {
			return nil
		}
		return compile(ctx, file)
	})
	if err != nil {
		return "", err
	}
	return publish(code)
}

// libraryKey returns a hash of the library's build inputs.
func libraryKey() uint64 {
	inputs := []byte(runtime.GOARCH + compilerFlags)
	names, _ := fs.Glob(sources, "preload/*") // reading embedded files cannot fail
	for _, name := range names {
		text, _ := sources.ReadFile(name)
		inputs = append(inputs, text...)
	}
	return cache.Key(inputs)
}

// Compiler returns the command that compiles C: $CC, or else cc.
func Compiler() []string { return strings.Fields(cmp.Or(strings.TrimSpace(os.Getenv("CC")), "cc")) }

// compile builds the preload library and writes it to path.
func compile(ctx context.Context, path string) error {
	dir, err := os.MkdirTemp(filepath.Dir(path), "build")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, sources); err != nil {
		return err
	}

	compiler := Compiler()
	files, _ := fs.Glob(sources, "preload/*.c")
	args := slices.Concat(compiler[1:], files, strings.Fields(compilerFlags), []string{"-o", "preload.so"})
	cmd := exec.CommandContext(ctx, compiler[0], args...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	switch limit := host.ExplainOutput(err, string(output)); {
	case err == nil:
		return os.Rename(filepath.Join(dir, "preload.so"), path)
	case ctx.Err() != nil:
		return ctx.Err()
	case host.Reached(limit):
		return fmt.Errorf("cannot compile the preload library: %w", limit)
	case lacksGlibc(ctx, compiler):
		return &Error{Kind: ErrUnsupported, Detail: compiler[0] + " uses a different C library"}
	default:
		detail := fmt.Sprintf("tried %s: %v", strings.Join(compiler, " "), err)
		return &Error{Kind: ErrNoCompiler, Detail: detail, Stderr: string(output)}
	}
}

// lacksGlibc reports whether the compiler works but targets a C library other than glibc.
func lacksGlibc(ctx context.Context, compiler []string) bool {
	args := slices.Concat(compiler[1:], []string{"-E", "-dM", "-include", "stdlib.h", "-"})
	macros, err := exec.CommandContext(ctx, compiler[0], args...).Output()
	return err == nil && !bytes.Contains(macros, []byte("__GLIBC__"))
}
