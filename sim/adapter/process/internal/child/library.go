package child

import (
	"bytes"
	"context"
	"crypto/sha256"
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
)

//go:embed preload
var sources embed.FS

const compilerFlags = "-std=gnu11 -O1 -shared -fPIC -fvisibility=hidden -U_FORTIFY_SOURCE -pthread -ldl"

// Library returns the path of the preload library in [os.UserCacheDir]. On first use it compiles it with $CC or cc.
// Its errors include [ErrUnsupported] and [ErrNoCompiler].
func Library(ctx context.Context) (string, error) {
	if runtime.GOOS != "linux" || bits.UintSize != 64 {
		return "", &Error{Kind: ErrUnsupported, Detail: "this is " + runtime.GOOS + "/" + runtime.GOARCH}
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "ticketing", "preload", libraryName())
	if strings.ContainsAny(path, " :") {
		return "", fmt.Errorf("LD_PRELOAD cannot name %q: set XDG_CACHE_HOME to a path without spaces or colons", path)
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, compile(ctx, path)
}

// libraryName returns a file name that changes with the sources.
func libraryName() string {
	hash := sha256.New()
	hash.Write([]byte(compilerFlags))
	names, _ := fs.Glob(sources, "preload/*") // embedded files cannot fail
	for _, name := range names {
		text, _ := sources.ReadFile(name)
		hash.Write(text)
	}
	return fmt.Sprintf("%s-%.8x.so", runtime.GOARCH, hash.Sum(nil))
}

// compile creates the library atomically, since other processes may be doing the same.
func compile(ctx context.Context, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), "build")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, sources); err != nil {
		return err
	}

	compiler := strings.Fields(os.Getenv("CC"))
	if len(compiler) == 0 {
		compiler = []string{"cc"}
	}
	files, _ := fs.Glob(sources, "preload/*.c")
	args := slices.Concat(compiler[1:], files, strings.Fields(compilerFlags), []string{"-o", "preload.so"})
	cmd := exec.CommandContext(ctx, compiler[0], args...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return os.Rename(filepath.Join(dir, "preload.so"), path)
	case ctx.Err() != nil:
		return ctx.Err()
	case lacksGlibc(ctx, compiler):
		return &Error{Kind: ErrUnsupported, Detail: "the compiler uses another C library"}
	default:
		return &Error{Kind: ErrNoCompiler, Detail: err.Error(), Stderr: string(output)}
	}
}

// lacksGlibc reports whether the compiler works, but with another C library.
func lacksGlibc(ctx context.Context, compiler []string) bool {
	args := slices.Concat(compiler[1:], []string{"-E", "-dM", "-include", "stdlib.h", "-"})
	macros, err := exec.CommandContext(ctx, compiler[0], args...).Output()
	return err == nil && !bytes.Contains(macros, []byte("__GLIBC__"))
}
