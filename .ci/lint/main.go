// Command lint checks the rules of the design that no compiler checks: which package imports which, what a
// deterministic package must not use, and how long lines, functions, files and packages may be.
//
//	lint DIRECTORY
//
// DIRECTORY is the root of the module. Lint prints a line for each finding. Its status is 1 if there are findings,
// and 2 if it cannot check.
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

type report struct {
	root     string
	findings []string
}

func (r *report) add(at token.Position, format string, args ...any) {
	if file, err := filepath.Rel(r.root, at.Filename); err == nil {
		at.Filename = filepath.ToSlash(file)
	}
	r.findings = append(r.findings, fmt.Sprintf("%s:%d: ", at.Filename, max(1, at.Line))+fmt.Sprintf(format, args...))
}

// lint checks the module at root and returns the findings.
func lint(root string) ([]string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	r := &report{root: root}
	mode := packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedSyntax | packages.NeedTypes |
		packages.NeedTypesInfo
	all, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, "./...")
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", p.PkgPath, p.Errors[0])
		}
		checkImports(r, p)
		if deterministic(local(p)) {
			checkDeterministic(r, p)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no packages")
	}
	slices.Sort(r.findings)
	return slices.Compact(r.findings), nil
}

// local is the path of a package inside the module.
func local(p *packages.Package) string { return strings.TrimPrefix(p.PkgPath, modulePath) }

// under reports whether path is root or below it.
func under(path, root string) bool { return path == root || strings.HasPrefix(path, root+"/") }
