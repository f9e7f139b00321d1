package main

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/cmd/mutants/internal/job"
)

// A module is the source tree of this module, with a cache of parsed files.
type module struct {
	path  string             // import path
	root  string             // directory
	files map[string]*source // keyed by source.path
}

// A source is a parsed Go file.
type source struct {
	path  string // slash-separated, relative to the module root
	text  string
	pkg   string
	funcs []*function
	decls map[string]span // top-level declarations by name; methods are qualified, as in "Machine.dial"
}

// A span is the half-open byte range [start, end).
type span struct{ start, end int }

// A function is a function declaration with a body. Offsets are in bytes from the start of the file.
type function struct {
	decl     *ast.FuncDecl
	start    int // offset of the func keyword
	nameEnd  int // offset just past the name
	body     int // offset just past the opening brace
	end      int // offset just past the closing brace
	variants []variant
}

// A change replaces the body of a function. The new body omits the opening brace.
type change struct {
	function *function
	body     string
}

// A variant is a mutated function body, with the ID of the mutant that enables it.
type variant struct {
	id   int
	body string
}

// openModule opens the module enclosing the working directory. It fails if that module does not contain cmd/mutants.
func openModule(ctx context.Context) (module, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	path, root, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if _, missing := os.Stat(filepath.Join(root, packageDir)); err != nil || missing != nil {
		return module{}, errors.New("the working directory is not inside a module containing " + packageDir)
	}
	return module{path: path, root: root, files: map[string]*source{}}, nil
}

// sources returns the non-test Go files in dir, which is relative to the module root.
func (m module) sources(dir string) (all []*source, err error) {
	entries, err := os.ReadDir(filepath.Join(m.root, dir))
	for _, e := range entries {
		if path.Ext(e.Name()) != ".go" || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		s, err := m.source(path.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, err
}

func (m module) source(path string) (*source, error) {
	if s := m.files[path]; s != nil {
		return s, nil
	}
	text, err := os.ReadFile(filepath.Join(m.root, path))
	if err != nil {
		return nil, err
	}
	s, err := parse(path, string(text))
	if err == nil {
		m.files[path] = s
	}
	return s, err
}

func parse(path, text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	s := &source{path: path, text: text, pkg: file.Name.Name, decls: map[string]span{}}
	declare := func(name string, n ast.Node) { s.decls[name] = span{offset(n.Pos()), offset(n.End())} }
	ast.Inspect(file, func(n ast.Node) (descend bool) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Body != nil {
				f := newFunction(n)
				s.funcs = append(s.funcs, f)
				declare(f.name(), n)
			}
		case *ast.TypeSpec:
			declare(n.Name.Name, n)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				declare(name.Name, n)
			}
		default:
			return true
		}
		return false
	})
	return s, nil
}

func newFunction(d *ast.FuncDecl) *function {
	return &function{
		decl:    d,
		start:   offset(d.Type.Func),
		nameEnd: offset(d.Name.End()),
		body:    offset(d.Body.Lbrace) + 1,
		end:     offset(d.End()),
	}
}

// name returns the function's name, qualified by its receiver type, as in Machine.dial.
func (f *function) name() string {
	if f.decl.Recv == nil {
		return f.decl.Name.Name
	}
	t, _, _ := strings.Cut(types.ExprString(f.decl.Recv.List[0].Type), "[")
	return strings.TrimPrefix(t, "*") + "." + f.decl.Name.Name
}

// offset converts a position to a byte offset. Each file has its own FileSet, whose positions start at 1.
func offset(p token.Pos) int { return int(p) - 1 }

// skeleton returns the text of the file without function bodies.
func (s *source) skeleton() string {
	var b strings.Builder
	last := 0
	for _, f := range s.funcs {
		b.WriteString(s.text[last:f.body])
		last = f.end
	}
	return b.String() + s.text[last:]
}

// setFiles records the changes that mutant x makes, given the new contents of the modified files. If only function
// bodies changed, we store just those bodies; otherwise we store whole files. If x.tests is nil, it defaults to the
// modified packages.
//
// The original files must already be loaded into m.files.
func (m module) setFiles(x *mutant, files map[string]string) {
	var packages []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		changes, onlyBodies := m.files[name].compare(files[name])
		x.changes = append(x.changes, changes...)
		if !onlyBodies {
			x.files = files
		}
		packages = append(packages, "./"+path.Dir(name))
	}

	if x.files != nil {
		x.changes = nil
	}
	if x.tests == nil {
		x.tests = slices.Compact(packages)
	}
}

// compare returns the function bodies that differ between s and a mutated copy of the file. It returns false if
// anything else differs, or if a changed function has an unnamed parameter or receiver (see canForward). Such a
// mutation cannot be applied by swapping function bodies.
func (s *source) compare(changed string) (all []change, ok bool) {
	other, err := parse(s.path, changed)
	if err != nil || s.skeleton() != other.skeleton() {
		return nil, false
	}

	for i, f := range s.funcs {
		o := other.funcs[i]
		body := changed[o.body:o.end]
		if body == s.text[f.body:f.end] {
			continue
		}
		if !f.canForward() {
			return nil, false
		}
		all = append(all, change{function: f, body: body})
	}
	return all, true
}

// selectorFile is added to every mutated package. It reads the ID of the enabled mutant.
const selectorFile = `package %s

import (
	"os"
	"strconv"
)

var selectedMutant, _ = strconv.Atoi(os.Getenv("` + job.SelectorEnv + `"))
`

// render returns the file's text with the mutants added. Each mutated body becomes a separate function, which the
// original function calls when that mutant is enabled. We add line directives so that compile errors identify the
// mutant, using "mutantN" as the file name.
func (s *source) render() string {
	var b, variants strings.Builder
	last := 0
	for _, f := range s.funcs {
		if len(f.variants) == 0 {
			continue
		}

		b.WriteString(s.text[last:f.body] + "\nswitch selectedMutant {\n")
		last = f.body
		for _, v := range f.variants {
			fmt.Fprintf(&b, "case %d: %s\n", v.id, f.call(v.id))
			fmt.Fprintf(&variants, "\n//line mutant%d:1\n%s_mutant%d%s%s\n",
				v.id, s.text[f.start:f.nameEnd], v.id, s.text[f.nameEnd:f.body], v.body)
		}
		b.WriteString("}\n")
	}
	return b.String() + s.text[last:] + variants.String()
}

// canForward reports whether f can forward a call to a variant, which requires a named receiver and named parameters.
func (f *function) canForward() bool {
	for _, list := range []*ast.FieldList{f.decl.Recv, f.decl.Type.Params} {
		if n := names(list); len(n) != list.NumFields() || slices.Contains(n, "_") {
			return false
		}
	}
	return true
}

// call returns a statement that forwards the current call to a variant.
func (f *function) call(id int) string {
	name := fmt.Sprintf("%s_mutant%d", f.decl.Name.Name, id)
	if f.decl.Recv != nil {
		name = names(f.decl.Recv)[0] + "." + name
	}

	call := name + "(" + strings.Join(names(f.decl.Type.Params), ", ") + ")"
	if f.decl.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// names returns the names in a parameter list, formatted as call arguments.
func names(list *ast.FieldList) (all []string) {
	if list == nil {
		return nil
	}

	for _, field := range list.List {
		dots := ""
		if _, ok := field.Type.(*ast.Ellipsis); ok {
			dots = "..."
		}
		for _, n := range field.Names {
			all = append(all, n.Name+dots)
		}
	}
	return all
}
