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
	hashedMax = 1 << 30 // bytes of one file that enter the hash
	walkedMax = 100_000 // entries of one class folder that are looked at
)

// codePath matches a path at the end of a line, if it names a file with code. Other files, such as caches, logs and
// those of procfs, may change from run to run.
var codePath = regexp.MustCompile(`(?m)/.*\.(class|jar|dll|[cm]?[jt]s|json|node|wasm|rb|py|zip|so[.\d]*)$`)

// A codeFile is a file with code of a driver, as it was when the build was identified.
type codeFile struct {
	path string
	info fs.FileInfo
	sum  string
}

// hasChanged reports whether the file has other contents by now.
func (f *codeFile) hasChanged() bool {
	info, err := os.Stat(f.path)
	if err == nil && info.Size() == f.info.Size() && info.ModTime().Equal(f.info.ModTime()) {
		return false
	}
	return hashFile(f.path) != f.sum
}

// identify returns a hash of the code of a running driver, which is never 0, and the files that must stay as they are
// for that to hold. It goes by content, so that their location does not matter. used has the paths that the driver has
// reported so far. What cannot be read is left out.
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
	mapped, _ := os.ReadFile(proc + "maps") // It names the shared libraries.
	files := append(codePath.FindAllString(string(mapped), -1), executable)
	for _, path := range asSet(used) {
		files = append(files, codeAt(resolve(path))...)
	}
	for _, word := range strings.Fields(command) {
		if slices.Contains(used, word) { // such as a script that starts the driver
			files = append(files, word)
		}
	}

	// An argument that the driver has not read is no code yet. It may be a log, which changes all the time.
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
	// Neither the order of the files matters, nor how often and by which name they were used.
	return cache.Key(fmt.Append(nil, ready, asSet(sums))) | 1, code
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
