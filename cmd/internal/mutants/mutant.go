// Package mutants does mutation testing of this module: it injects bugs, one at a time, and checks that a sweep or go
// test fails. The result shows how much a clean sweep is worth.
//
// There are two kinds of mutants. A patch is written by hand and breaks one protocol rule, one assumption about the
// server, or one checker. A generic mutant is a small generated change to the client's syntax tree, such as a different
// operator.
//
// All mutants are compiled into one binary with go build -overlay, so the source tree is never modified. Each mutated
// function starts with a switch that calls the variant of the selected mutant (mutant schemata: Untch, Offutt and
// Harrold, 1993). A patch that changes more than function bodies needs a build of its own, which takes a few seconds.
//
// # Patches
//
// A patch is the output of git diff, run in the module root, with an optional header:
//
//	# A grant for one key completes an acquire of another key.
//	# label: rule match
//	# rule: match
//	# like: H21 tulios/kafkajs#926
//	# scenario: byzantine
//	--- a/client/demux/receive.go
//
// The first line describes the bug. These fields may follow:
//
//   - label: "rule ID", "guarantee ID", "policy" or "other" (the default); see [Label]
//   - rule: the IDs of the rules whose implementation the mutant changes
//   - note: a remark, such as the reason for the label
//   - like: reports of similar bugs in other projects
//   - client: the client to sweep: core (the default), full, or ./package for another guest
//   - scenario: the scenario to sweep instead of the default one
//   - scope: the scope in which the model checker must kill the mutant; see [Options.Explore]
//   - tests: the packages whose tests must kill the mutant; no sweep is run
//
// A mutant without a tests field is swept first. If it survives, the tests of the packages that it changes are run.
//
// # Measuring the invariants
//
// The reference model kills nearly every mutant, but only this module's client has one. [Options.Checks] shows what a
// sweep is worth for any other client: the invariants should kill the mutants that break a rule, and must not kill
// those that only change policy.
package mutants

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// packageDir is the directory of this package, relative to the module root.
const packageDir = "cmd/internal/mutants"

// coreClient is the only client that is compiled into the worker. All others are WebAssembly guests.
const coreClient = "core"

// A Mutant is one injected bug.
type Mutant struct {
	Name string // patch file name without extension, or a description of a generic mutant's change
	Rule string // comma-separated IDs of the rules whose implementation the mutant changes; may be empty

	Label     Label  // empty for a generic mutant
	Invariant string // with the labels Rule and Guarantee, the ID of the invariant that should report the mutant

	client    string            // client to sweep
	scenario  string            // scenario to sweep; empty selects the default
	scope     string            // scope to model-check; may be empty
	skipSweep bool              // only tests can kill the mutant
	tests     []string          // packages to test unless a sweep kills the mutant
	changes   []change          // mutated function bodies
	files     map[string]string // mutated files by path; replaces changes if more than function bodies differ
}

// loadPatches reads the patches in dir whose names match pattern, sorted by name.
func (m module) loadPatches(dir, pattern string) ([]*Mutant, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.patch"))
	if err != nil {
		return nil, err
	}

	var all []*Mutant
	var errs []error
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".patch")
		if ok, _ := path.Match(pattern, name); !ok {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}

		mutant, err := parseHeader(name, string(text))
		if err == nil {
			err = m.applyPatch(mutant, string(text))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
		all = append(all, mutant)
	}
	return all, errors.Join(errs...)
}

// parseHeader parses the comment lines that precede the diff.
func parseHeader(name, text string) (*Mutant, error) {
	m := &Mutant{Name: name, Label: Other, client: coreClient}
	for i, line := range strings.Split(text, "\n") {
		line, ok := strings.CutPrefix(line, "# ")
		field, value, _ := strings.Cut(line, ": ")
		switch {
		case !ok:
			return m, nil
		case i == 0, field == "like", field == "note": // documentation only
		case field == "label":
			var err error
			if m.Label, m.Invariant, err = parseLabel(value); err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
		case field == "client":
			m.client = value
		case field == "rule":
			m.Rule = value
		case field == "scenario":
			m.scenario = value
		case field == "scope":
			m.scope = value
		case field == "tests":
			m.tests = strings.Fields(value)
			m.skipSweep = true
		default:
			return nil, fmt.Errorf("line %d: unknown field %q", i+1, field)
		}
	}
	return m, nil
}
