// Package mutants plants bugs in this module, and searches for simulated worlds that notice them. It shows what a sweep
// without findings is worth.
//
// There are two kinds of bugs. A patch in this directory breaks one rule of the protocol, one assumption about the
// service, or one check. A generic mutant is a small change of the client's syntax tree, for example another operator.
//
// All bugs are built into one program, with go build -overlay; the sources stay as they are. Each changed function
// begins with a switch to the copy that has the selected bug. A patch that changes more than bodies of functions gets a
// program of its own, which takes some seconds.
//
// # Patches
//
// A patch is the output of git diff, from the root of the module. Those of this directory have a header:
//
//	# A grant for one key completes an acquire of another key.
//	# rule: match
//	# like: H21 tulios/kafkajs#926
//	# scenario: byzantine
//	--- a/client/demux/receive.go
//
// The first line says what the bug does. These fields can follow:
//
//   - rule: the IDs of what the bug breaks
//   - like: reports of such bugs in other projects
//   - scenario: of the sweep that must notice the bug, if it is not the default one
//   - tests: for a bug in a check, the packages whose tests must fail
package mutants

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Dir is the directory of the patches, from the root of the module.
const Dir = "cmd/internal/mutants"

// Mutant is one planted bug.
type Mutant struct {
	Name string
	Rule string // the IDs of what it breaks; may be empty

	scenario string   // of the sweep; empty: the default
	tests    []string // packages whose tests must notice the bug. None: a world must
	changes  []change
	files    map[string]string // changed files by path, if the changes are more than bodies of functions
}

// loadPatches reads the patches in a directory whose names match a pattern of path.Match, in the order of their names.
func loadPatches(m module, dir, pattern string) ([]*Mutant, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.patch"))
	if err != nil {
		return nil, err
	}
	var all []*Mutant
	var failed []error
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".patch")
		if ok, _ := path.Match(pattern, name); !ok {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		p, err := parseHeader(name, string(text))
		if err == nil {
			p.changes, p.files, err = m.patch(string(text))
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", name, err))
		}
		all = append(all, p)
	}
	return all, errors.Join(failed...)
}

// parseHeader reads the lines that begin with # before the diff: a sentence that says what breaks, and then fields.
func parseHeader(name, text string) (*Mutant, error) {
	m := &Mutant{Name: name}
	for i, line := range strings.Split(text, "\n") {
		line, ok := strings.CutPrefix(line, "# ")
		field, value, _ := strings.Cut(line, ": ")
		switch {
		case !ok:
			return m, nil
		case i == 0: // the sentence
		case field == "rule":
			m.Rule = value
		case field == "scenario":
			m.scenario = value
		case field == "tests":
			m.tests = strings.Fields(value)
		case field == "like": // reports of such a bug in other clients
		default:
			return nil, fmt.Errorf("line %d: unknown field %q", i+1, field)
		}
	}
	return m, nil
}
