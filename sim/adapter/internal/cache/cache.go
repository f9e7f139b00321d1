// Package cache stores compiled code for reuse by later commands. The cache lives in the "ticketing" subdirectory of
// [os.UserCacheDir].
//
// The cache is only an optimization. Each entry is a directory with a checksum of its files. A corrupt entry, such as
// one left by a process that was killed mid-write, is emptied before use.
package cache

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"
)

// entriesMax is the maximum number of entries of each kind. An entry takes up to about 60 MB.
const entriesMax = 8

// Key hashes data into a cache key.
func Key(data []byte) uint64 {
	sum := sha256.Sum256(data)
	return binary.BigEndian.Uint64(sum[:])
}

// Use locks a cache entry and passes its directory to the callback, which may read and write files there. The directory
// is either empty or exactly as the last successful call left it. Other processes that need the same entry block until
// Use returns. The kind argument is a slash-separated path that groups related entries.
//
// Use returns an error if the callback fails or the cache is unavailable. The caller can then fall back to working
// without a cache.
func Use(ctx context.Context, kind string, key uint64, use func(dir string) error) error {
	entry, err := create(kind, key)
	if err != nil {
		return err
	}
	lock := flock.New(filepath.Join(entry, "lock"))
	if _, err := lock.TryLockContext(ctx, 50*time.Millisecond); err != nil {
		return err
	}
	defer lock.Unlock()

	dir, sumFile := filepath.Join(entry, "files"), filepath.Join(entry, "checksum")
	recorded, _ := os.ReadFile(sumFile)
	if sum, err := checksum(dir); err != nil || sum != string(recorded) {
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
			return err
		}
	}
	if err := use(dir); err != nil {
		return err
	}
	// Failing to save the checksum is harmless: the next call just empties the entry and rebuilds it.
	if sum, err := checksum(dir); err == nil && sum != string(recorded) {
		_ = os.WriteFile(sumFile, []byte(sum), 0o600)
	}
	return nil
}

// File calls build to create or update a cached file and returns the file's contents. On failure, it retries once in a
// temporary directory, in case the cache is missing, full or read-only.
func File(ctx context.Context, kind string, key uint64, build func(file string) error) (data []byte, err error) {
	buildIn := func(dir string) (err error) {
		file := filepath.Join(dir, "output")
		if err = build(file); err == nil {
			data, err = os.ReadFile(file)
		}
		return err
	}
	if err := Use(ctx, kind, key, buildIn); err == nil || ctx.Err() != nil {
		return data, err
	}

	dir, err := os.MkdirTemp("", "ticketing")
	if err != nil {
		return nil, fmt.Errorf("cannot create a build directory: %w; set TMPDIR to a writable directory", err)
	}
	defer os.RemoveAll(dir)
	err = buildIn(dir)
	return data, err
}

// create returns the directory for key, creating it if necessary, and evicts old entries of the same kind.
func create(kind string, key uint64) (string, error) {
	root, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	entry := filepath.Join(root, "ticketing", filepath.FromSlash(kind), fmt.Sprintf("%016x", key))
	if err := os.MkdirAll(entry, 0o700); err != nil {
		return "", err
	}
	if err := os.Chtimes(entry, time.Time{}, time.Now()); err != nil {
		return "", err
	}
	evict(filepath.Dir(entry), entriesMax)
	return entry, nil
}

// checksum returns a checksum of the names and contents of all files under dir.
func checksum(dir string) (string, error) {
	sum := crc32.NewIEEE()
	tree := os.DirFS(dir)
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		file, err := tree.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		fmt.Fprintln(sum, name)
		_, err = io.Copy(sum, file)
		return err
	})
	return fmt.Sprintf("%08x\n", sum.Sum32()), err
}

// evict removes the oldest entries in dir until at most keep remain. It ignores errors because other processes may be
// evicting concurrently.
func evict(dir string, keep int) {
	entries, _ := os.ReadDir(dir)
	var infos []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			infos = append(infos, info)
		}
	}

	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, info := range infos[min(keep, len(infos)):] {
		os.RemoveAll(filepath.Join(dir, info.Name()))
	}
}
