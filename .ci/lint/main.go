// Command lint enforces design rules that the compiler cannot. It checks import layering, determinism and doc comments,
// and verifies that the checkers do not use the client's codec.
//
//	lint DIRECTORY
//
// DIRECTORY is the module root. Lint prints one line per finding. It exits with status 1 if there are findings, and
// with status 2 if it cannot load the module.
package main

import (
	"errors"
	"fmt"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const modulePath = "ticketing/"

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: lint DIRECTORY")
		os.Exit(2)
	}

	findings, err := lint(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "lint:", err)
		os.Exit(2)
	}

	for _, f := range findings {
		fmt.Println(f)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

// A report collects findings.
type report struct {
	root     string
	fset     *token.FileSet
	findings []string
}

func (r *report) add(pos token.Pos, format string, args ...any) {
	at := r.fset.Position(pos)
	if file, err := filepath.Rel(r.root, at.Filename); err == nil {
		at.Filename = filepath.ToSlash(file)
	}
	r.findings = append(r.findings, fmt.Sprintf("%s:%d: ", at.Filename, at.Line)+fmt.Sprintf(format, args...))
}

// lint checks the module at root and returns the findings.
func lint(root string) ([]string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}

	r := &report{root: root, fset: token.NewFileSet()}
	mode := packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedSyntax | packages.NeedTypes |
		packages.NeedTypesInfo
	all, err := packages.Load(&packages.Config{Dir: root, Mode: mode, Fset: r.fset}, "./...")
	if err != nil {
		return nil, err
	}

	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", p.PkgPath, p.Errors[0])
		}
		checkImports(r, p)
		checkDocs(r, p)
		if checkers.match(local(p)) && !clients.match(local(p)) {
			checkCodec(r, p)
		}
		if deterministic.match(local(p)) && !nondeterministic.match(local(p)) || shrinker.match(local(p)) {
			checkDeterministic(r, p)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no packages")
	}

	slices.Sort(r.findings)
	return slices.Compact(r.findings), nil
}

// local returns the import path of p relative to the module.
func local(p *packages.Package) string { return strings.TrimPrefix(p.PkgPath, modulePath) }

// patterns is a space-separated list of import paths. As in the go command, "x/..." matches x and everything below it.
type patterns string

func (p patterns) match(path string) bool {
	return slices.ContainsFunc(strings.Fields(string(p)), func(pattern string) bool {
		prefix, wildcard := strings.CutSuffix(pattern, "...")
		return path == pattern || wildcard && strings.HasPrefix(path+"/", prefix)
	})
}
