package process

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	hashedMax = 1 << 30 // bytes of one file that enter the hash
	walkedMax = 100_000 // entries of one class folder that are looked at
)

// codePath matches a path at the end of a line, if it names a file with code. Other files, such as caches, logs and
// those of procfs, may change from run to run.
var codePath = regexp.MustCompile(`(?m)/.*\.(class|jar|dll|[cm]?[jt]s|json|node|wasm|rb|py|zip|so[.\d]*)$`)

// buildHash identifies the code of a running driver by content, so that its location does not matter. used has the
// paths that it has reported so far. What cannot be read is left out. The hash is never 0.
func buildHash(ready string, pid int, used []string) uint64 {
	proc := fmt.Sprintf("/proc/%d/", pid)
	resolve := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return proc + "cwd/" + path
	}

	mapped, _ := os.ReadFile(proc + "maps") // It names the shared libraries.
	files := append(codePath.FindAllString(string(mapped), -1), proc+"exe")
	cmdline, _ := os.ReadFile(proc + "cmdline")
	for _, arg := range strings.Split(string(cmdline), "\x00")[1:] {
		files = append(files, resolve(arg))
	}
	for _, path := range asSet(used) {
		files = append(files, codeAt(resolve(path))...)
	}

	// Neither the order of the files matters, nor how often and by which name they were used.
	var sums []string
	for _, file := range asSet(files) {
		sums = append(sums, hashFile(file))
	}
	total := sha256.Sum256(fmt.Append(nil, ready, asSet(sums)))
	return binary.BigEndian.Uint64(total[:]) | 1
}

func asSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// codeAt returns the files with code that a driver depends on if it has used path. Java and .NET load code only when
// they need it, so this is every class below a folder, every archive that the manifest of an archive names, and every
// assembly beside an assembly.
func codeAt(path string) (files []string) {
	if filepath.Ext(path) == ".dll" {
		files, _ = filepath.Glob(filepath.Dir(path) + "/*.dll")
	}
	if filepath.Ext(path) == ".jar" {
		files = classPath(path)
	}
	walked := 0
	fs.WalkDir(os.DirFS(path), ".", func(name string, _ fs.DirEntry, _ error) error {
		if filepath.Ext(name) == ".class" {
			files = append(files, path+"/"+name)
		}
		if walked++; walked == walkedMax {
			return fs.SkipAll
		}
		return nil
	})
	return append(files, codePath.FindAllString(path, 1)...)
}

var classPathLine = regexp.MustCompile(`(?m)^Class-Path:(.*)$`)

// classPath returns the files in the attribute Class-Path of a Java archive.
func classPath(jar string) (files []string) {
	archive, err := zip.OpenReader(jar)
	if err != nil {
		return nil
	}
	defer archive.Close()
	manifest, _ := fs.ReadFile(archive, "META-INF/MANIFEST.MF")
	unfolded := strings.NewReplacer("\r\n ", "", "\n ", "").Replace(string(manifest))
	if line := classPathLine.FindStringSubmatch(unfolded); line != nil {
		for _, name := range strings.Fields(line[1]) {
			files = append(files, filepath.Dir(jar)+"/"+name)
		}
	}
	return files
}

// hashFile returns the hash of a file. One that is not regular or cannot be read counts as empty.
func hashFile(name string) string {
	h := sha256.New()
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		if f, err := os.Open(name); err == nil {
			defer f.Close()
			io.CopyN(h, f, hashedMax)
		}
	}
	return string(h.Sum(nil))
}
