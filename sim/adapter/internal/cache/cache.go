// Package cache keeps compiled code between commands, in the folder ticketing of [os.UserCacheDir].
//
// The cache only saves time. An entry is a directory with a checksum of its files. One that is damaged in any way, for
// example by a process that was killed while it wrote there, is emptied before anybody reads it.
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

// entriesMax is the number of entries that the cache keeps of each kind. An entry takes up to about 60 MB.
const entriesMax = 8

// Key returns a hash of data, which can serve as the key of an entry.
func Key(data []byte) uint64 {
	sum := sha256.Sum256(data)
	return binary.BigEndian.Uint64(sum[:])
}

// Use calls use with the directory of an entry, to read and to fill. The directory is empty, or exactly as the last
// call that succeeded has left it. kind is a path with slashes that groups entries. Other processes that want the same
// entry wait meanwhile.
//
// Use returns the error of use, or one of its own if there is no usable cache. The caller can then do without one.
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
	// If the new checksum cannot be saved, the next call empties the entry, and nothing but time is lost.
	if sum, err := checksum(dir); err == nil && sum != string(recorded) {
		_ = os.WriteFile(sumFile, []byte(sum), 0o600)
	}
	return nil
}

// File returns the contents of the file that build creates or brings up to date, in the entry for kind and key. If that
// fails, the cache may be what is missing, full or read-only, so File tries once more in a temporary directory.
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
		return nil, fmt.Errorf("no place to compile in: %w; set TMPDIR to a writable directory", err)
	}
	defer os.RemoveAll(dir)
	err = buildIn(dir)
	return data, err
}

// create returns the folder for key, which it creates if necessary. It evicts other entries of the same kind.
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

// evict removes all but the keep newest entries of dir. It ignores errors, since other processes evict too.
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
