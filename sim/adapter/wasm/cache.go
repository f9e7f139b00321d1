package wasm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// cacheEntriesMax is the number of entries that the cache keeps of each kind. An entry takes up to about 60 MB.
const cacheEntriesMax = 8

func hash(data []byte) uint64 {
	sum := sha256.Sum256(data)
	return binary.BigEndian.Uint64(sum[:])
}

// cacheEntry returns the directory for key, which it creates if necessary. It evicts other entries of the same kind.
func cacheEntry(kind string, key uint64) (string, error) {
	root, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "ticketing", "wasm", kind, fmt.Sprintf("%016x", key))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := os.Chtimes(dir, time.Time{}, time.Now()); err != nil {
		return "", err
	}
	evict(filepath.Dir(dir), cacheEntriesMax)
	return dir, nil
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
