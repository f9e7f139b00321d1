package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing/fstest"
)

// patchedFile matches the line of a diff that names a changed file.
var patchedFile = regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`)

// applyPatch applies a patch and returns the contents of the changed files, keyed by path. It tolerates shifted line
// numbers and requires only one matching line of context on each side of a change.
func (m module) applyPatch(from origin, patch string) (map[string]string, error) {
	originals := fstest.MapFS{}
	for _, match := range patchedFile.FindAllStringSubmatch(patch, -1) {
		s, err := m.source(match[1])
		if err != nil {
			return nil, from.errorf("%w", err)
		}
		originals[s.path] = &fstest.MapFile{Data: []byte(s.text)}
	}

	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, originals); err != nil {
		return nil, err
	}

	git := exec.Command("git", "apply", "-C1", "--ignore-whitespace", "-")
	git.Stdin = strings.NewReader(patch)
	git.Dir = dir
	git.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir)) // ignore any enclosing repository
	if out, err := git.CombinedOutput(); err != nil {
		return nil, from.errorf("git apply: %w: %s", err, strings.Join(strings.Fields(string(out)), " "))
	}

	files := map[string]string{}
	for name := range originals {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files[name] = string(text)
	}
	return files, nil
}
