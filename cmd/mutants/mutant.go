package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"

	"ticketing/model/rule"
	"ticketing/sim/spec"
	"ticketing/sim/tool/explore"
)

// packageDir is the directory of this package, relative to the module root.
const packageDir = "cmd/mutants"

// A label classifies a mutant by what it breaks; see the package documentation.
type label string

const (
	labelOther     label = "other"
	labelRule      label = "rule"
	labelGuarantee label = "guarantee"
	labelPolicy    label = "policy"
	labelLegal     label = "legal"
)

// A mutant is one injected bug.
type mutant struct {
	name      string // for a generic mutant, a description of the change
	rules     string // comma-separated IDs of the rules whose implementation the mutant changes; may be empty
	label     label  // empty for a generic mutant
	invariant string // ID of the invariant expected to catch the mutant; only for labelRule and labelGuarantee
	origin    origin // where the mutant is defined; zero for a generic mutant
	known     bool   // listed in survivors.txt

	client    string      // client to sweep
	scenario  string      // scenario to sweep; empty selects the default
	scope     string      // scope to model-check; may be empty
	checks    spec.Checks // if nonzero, these checks alone must kill the mutant in its scope, or pass a legal one
	skipSweep bool        // run only the tests
	tests     []string    // packages to test if no sweep kills the mutant

	changes []change          // mutated function bodies
	files   map[string]string // mutated files by path; used instead of changes for edits outside function bodies
	err     error             // why the mutant does not apply or compile
}

// verifiable returns the invariant in x's label. The set is empty if there is none, or if only a sweep can verify it.
func (x *mutant) verifiable() rule.Set { return rule.SetOf(x.invariant) &^ explore.CannotFail }

// An origin is the file and line where a mutant is defined or listed.
type origin struct {
	file string
	line int
	name string // the mutant's name
}

// errorf returns an error prefixed with the file, line and mutant name.
func (o origin) errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s: %w", o.file, o.line, o.name, fmt.Errorf(format, args...))
}

// load returns the mutants that match --only. It generates them if --generic is set, reads them from patch files if
// --dir is set, and otherwise uses the built-in ones. A mutant whose edits no longer apply has its err field set.
func (m module) load(o *options) (all []*mutant, err error) {
	switch {
	case o.Generic:
		all, err = m.generate(o.Only)
	case o.Dir != "":
		all, err = m.loadPatches(o.Dir)
	default:
		all, err = m.loadBuiltIn()
	}
	if err != nil {
		return nil, err
	}

	known, err := m.survivors()
	for _, x := range all {
		x.known = slices.ContainsFunc(known, func(entry origin) bool { return entry.name == x.name })
	}
	return slices.DeleteFunc(all, func(x *mutant) bool { return !o.Generic && !matchesAny(o.Only, x.name) }), err
}

// matchesAny reports whether name matches one of the glob patterns, which must be valid.
func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

// loadBuiltIn loads the mutants from the txtar archives under builtin/.
func (m module) loadBuiltIn() (all []*mutant, err error) {
	files, err := fs.Glob(os.DirFS(m.root), packageDir+"/builtin/*/*.txtar")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		archive, err := txtar.ParseFile(filepath.Join(m.root, file))
		if err != nil {
			return nil, err
		}
		marker := 1 + bytes.Count(archive.Comment, []byte("\n")) // line number of the "-- name --" marker
		for _, f := range archive.Files {
			all = append(all, m.parseMutant(origin{file, marker + 1, f.Name}, string(f.Data), m.applyEdits))
			marker += 1 + bytes.Count(f.Data, []byte("\n"))
		}
	}
	return all, nil
}

// loadPatches loads one mutant from each .patch file in dir.
func (m module) loadPatches(dir string) (all []*mutant, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("--dir: %w", err)
	}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".patch")
		if !ok {
			continue
		}
		file := filepath.Join(dir, e.Name())
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("--dir: %w", err)
		}
		all = append(all, m.parseMutant(origin{file, 1, name}, string(text), m.applyPatch))
	}
	if all == nil {
		return nil, fmt.Errorf("--dir: %s contains no .patch files", dir)
	}
	return all, nil
}

// parseMutant builds a mutant from its text definition. It parses the header and passes the rest of the text to the
// apply function, which must return the contents of the changed files, keyed by path.
func (m module) parseMutant(from origin, text string, apply func(origin, string) (map[string]string, error)) *mutant {
	x := &mutant{name: from.name, origin: from, label: labelOther, client: spec.Core}
	body, err := x.parseHeader(text)
	if err != nil {
		x.err = err
		return x
	}
	from.line += strings.Count(strings.TrimSuffix(text, body), "\n")
	files, err := apply(from, body)
	if err != nil {
		x.err = err
		return x
	}
	m.setFiles(x, files)
	return x
}

// parseHeader parses the comment lines at the start of text and returns the remainder.
func (x *mutant) parseHeader(text string) (body string, err error) {
	for at := x.origin; strings.HasPrefix(text, "# "); at.line++ {
		var line string
		line, text, _ = strings.Cut(text[len("# "):], "\n")
		if at == x.origin { // The first line is a free-form description.
			continue
		}
		if err := x.setField(line); err != nil {
			return "", at.errorf("%w", err)
		}
	}
	return text, nil
}

func (x *mutant) setField(line string) error {
	switch field, value, _ := strings.Cut(line, ": "); field {
	case "like", "note": // documentation only
	case "label":
		return x.setLabel(value)
	case "client":
		x.client = value
	case "rule":
		x.rules = value
	case "scenario":
		x.scenario = value
	case "scope":
		x.scope = value
	case "checks":
		return x.checks.UnmarshalText([]byte(value))
	case "tests":
		x.tests = strings.Fields(value)
		x.skipSweep = true
	default:
		return fmt.Errorf("unknown field %q", field)
	}
	return nil
}

func (x *mutant) setLabel(text string) error {
	name, id, _ := strings.Cut(text, " ")
	x.label, x.invariant = label(name), id
	switch {
	case x.label == labelRule && rule.KindOf(id) == rule.Basic:
	case x.label == labelGuarantee && rule.SetOf(id) != 0:
	case x.label == labelOther && id == "", x.label == labelLegal && id == "":
	case x.label == labelPolicy && id == "":
		x.skipSweep = true
	default:
		return fmt.Errorf("label %q is not rule ID, guarantee ID, policy, legal or other", text)
	}
	return nil
}

// survivors returns the mutants that are expected to survive, one for each indented line in survivors.txt.
func (m module) survivors() (entries []origin, err error) {
	const file = packageDir + "/survivors.txt"
	text, err := os.ReadFile(filepath.Join(m.root, file))
	for i, line := range strings.Split(string(text), "\n") {
		if strings.HasPrefix(line, "\t") {
			entries = append(entries, origin{file, i + 1, strings.TrimSpace(line)})
		}
	}
	return entries, err
}
