package process

import (
	"archive/zip"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ticketing/sim/adapter/internal/cache"
)

const (
	hashedMax = 1 << 30 // maximum bytes hashed per file
	walkedMax = 100_000 // maximum entries visited per Java class directory
)

// codePath matches the path of a code file at the end of a line. It excludes files that may change between runs, such
// as caches, logs and procfs entries.
var codePath = regexp.MustCompile(`(?m)/.*\.(class|jar|dll|[cm]?[jt]s|json|node|wasm|rb|py|zip|so[.\d]*)$`)

// A codeFile records the state of one of a driver's code files when the build hash was computed.
type codeFile struct {
	path string
	info fs.FileInfo
	sum  string
}

// hasChanged reports whether the file's contents have changed since it was hashed.
func (f *codeFile) hasChanged() bool {
	info, err := os.Stat(f.path)
	if err == nil && info.Size() == f.info.Size() && info.ModTime().Equal(f.info.ModTime()) {
		return false
	}
	return hashFile(f.path) != f.sum
}

// identify returns a nonzero hash of a running driver's code and a list of files to watch. The hash is valid until one
// of the files changes. It depends on file contents, not locations. Unreadable files are ignored.
//
// The caller sets used to the paths that the driver has accessed so far.
func identify(command, ready string, pid int, used []string) (build uint64, code []codeFile) {
	proc := fmt.Sprintf("/proc/%d/", pid)
	workDir, _ := os.Readlink(proc + "cwd")
	resolve := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return workDir + "/" + path
	}

	executable, _ := os.Readlink(proc + "exe")
	mapped, _ := os.ReadFile(proc + "maps") // lists the loaded shared libraries
	files := append(codePath.FindAllString(string(mapped), -1), executable)
	for _, path := range asSet(used) {
		files = append(files, codeAt(resolve(path))...)
	}
	for word := range strings.FieldsSeq(command) {
		if slices.Contains(used, word) { // for example, a script that starts the driver
			files = append(files, word)
		}
	}

	// Hash every file named on the command line, but watch only the ones that the driver has accessed. The rest may be
	// logs, which change constantly.
	var sums []string
	cmdline, _ := os.ReadFile(proc + "cmdline")
	for _, arg := range strings.Split(string(cmdline), "\x00")[1:] {
		if slices.Contains(used, arg) || slices.Contains(used, resolve(arg)) {
			files = append(files, resolve(arg))
		} else {
			sums = append(sums, hashFile(resolve(arg)))
		}
	}

	for _, path := range asSet(files) {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			f := codeFile{path: path, info: info, sum: hashFile(path)}
			code, sums = append(code, f), append(sums, f.sum)
		}
	}
	// Hash the checksums as a set, so that file order, duplicates and file names do not matter.
	return cache.Key(fmt.Append(nil, ready, asSet(sums))) | 1, code
}

func asSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// codeAt returns the code files associated with a path that a driver accessed. Java and .NET load code lazily, so the
// result also includes files that may be loaded later:
//
//   - for a directory, every class file under it
//   - for a JAR, every archive listed in its manifest
//   - for an assembly, every assembly in the same directory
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

// classPath returns the files listed in a JAR's Class-Path attribute.
func classPath(jar string) (files []string) {
	archive, err := zip.OpenReader(jar)
	if err != nil {
		return nil
	}
	defer archive.Close()
	manifest, _ := fs.ReadFile(archive, "META-INF/MANIFEST.MF")
	unfolded := strings.NewReplacer("\r\n ", "", "\n ", "").Replace(string(manifest))
	if line := classPathLine.FindStringSubmatch(unfolded); line != nil {
		for name := range strings.FieldsSeq(line[1]) {
			files = append(files, filepath.Dir(jar)+"/"+name)
		}
	}
	return files
}

// hashFile returns the hash of a file's contents. Unreadable and non-regular files are treated as empty.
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
