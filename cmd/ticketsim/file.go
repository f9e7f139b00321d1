package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/sim/tool/output"
)

// readFile reads at most limit bytes from the named file. The limit guards against devices such as /dev/zero.
func readFile(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

// walkFiles calls visit for the directory root and everything under it, in lexical order, and stops at the first error.
//
// Unlike [filepath.WalkDir], it follows symbolic links. It enters each directory only once, which also breaks cycles. A
// broken link is an error, because its target may have held files that the caller needs. It skips hidden entries,
// such as a volume's snapshots, and lost+found.
func walkFiles(root string, visit func(name string, isDir bool) error) error {
	var entered []fs.FileInfo
	var walk func(name string) error
	walk = func(name string) error {
		info, err := os.Stat(name)
		switch {
		case err != nil:
			if target, linkErr := os.Readlink(name); linkErr == nil {
				return fmt.Errorf("cannot follow the link to %s: %w", target, err)
			}
			return err
		case !info.IsDir() && name != root:
			return visit(name, false)
		case slices.ContainsFunc(entered, func(dir fs.FileInfo) bool { return os.SameFile(dir, info) }):
			return nil
		}

		entered = append(entered, info)
		entries, err := os.ReadDir(name)
		if err != nil {
			return err
		}
		err = visit(name, true)
		for _, entry := range entries {
			switch path := filepath.Join(name, entry.Name()); {
			case err != nil:
				return err
			case strings.HasPrefix(entry.Name(), "."), entry.Name() == "lost+found":
			case entry.Type().IsRegular(): // A running sweep can remove an old result file before os.Stat sees it.
				err = visit(path, false)
			default:
				err = walk(path)
			}
		}
		return err
	}
	return walk(root)
}

// An outputFlag names a file that a command is going to write.
type outputFlag struct {
	flag  string // such as "--html"
	name  string // empty if the flag is absent
	isNew bool   // the file must not exist yet
}

// checkOutputs validates a command's output paths before the command does any work. It returns an error if an output
// file's directory is missing, or if the file would overwrite an input or another output. The input "-" means stdin.
// Input files that do not exist are ignored.
func (t *tool) checkOutputs(inputs []string, outputs ...outputFlag) error {
	for i, o := range outputs {
		if info, err := os.Stat(o.name); o.name == "" || err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			continue // A device or pipe has no contents to lose.
		}
		for _, in := range inputs {
			if sameFile(in, o.name) || in == "-" && t.isStdin(o.name) {
				return fmt.Errorf("%s: %s would overwrite the input %s", o.flag, o.name, in)
			}
		}
		for _, other := range outputs[:i] {
			if other.name != "" && sameDestination(other.name, o.name) {
				return fmt.Errorf("%s: %s is also the output of %s", o.flag, o.name, other.flag)
			}
		}
		if err := o.check(); err != nil {
			return fmt.Errorf("%s: %w", o.flag, err)
		}
	}
	return nil
}

func (o outputFlag) check() error {
	if _, err := os.Stat(filepath.Dir(o.name)); err != nil {
		return err
	}
	switch info, err := os.Stat(o.name); {
	case o.isNew:
		return output.CheckNew(o.name)
	case err == nil && info.IsDir():
		return fmt.Errorf("%s is a directory", o.name)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	default:
		return err
	}
}

// sameFile reports whether a and b refer to the same existing file, following links.
func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// sameDestination is like sameFile for files that need not exist yet. It ignores case, as some file systems do.
func sameDestination(a, b string) bool {
	dirA, baseA := filepath.Split(followLinks(a))
	dirB, baseB := filepath.Split(followLinks(b))
	return sameFile(a, b) || strings.EqualFold(baseA, baseB) && sameFile(dirA+".", dirB+".")
}

// followLinks returns the name that a chain of symbolic links ends in. That file need not exist.
func followLinks(name string) string {
	const linksMax = 40 // as in Linux
	for range linksMax {
		target, err := os.Readlink(name)
		if err != nil {
			break
		}
		if dir, _ := filepath.Split(name); !filepath.IsAbs(target) {
			target = dir + target
		}
		name = target
	}
	return name
}

// isStdin reports whether stdin is redirected from the named file.
func (t *tool) isStdin(name string) bool {
	f, ok := t.stdin.(*os.File)
	if !ok {
		return false
	}
	open, openErr := f.Stat()
	named, err := os.Stat(name)
	return openErr == nil && err == nil && os.SameFile(open, named)
}
