package mutants

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing/fstest"
)

// A module is the source tree of this module, with a cache of parsed files.
type module struct {
	root  string
	files map[string]*source // keyed by source.path
}

// A source is a parsed Go file.
type source struct {
	path  string // slash-separated, relative to the module root
	text  string
	pkg   string
	funcs []*function
}

// A function is a function declaration with a body. Offsets count bytes in the file's text.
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

// openModule finds the module that contains the working directory.
func openModule(ctx context.Context) (module, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	name, root, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if err != nil || name != "ticketing" {
		return module{}, errors.New("the working directory is not inside module ticketing")
	}
	return module{root: root, files: map[string]*source{}}, nil
}

func (m module) source(path string) (*source, error) {
	if s := m.files[path]; s != nil {
		return s, nil
	}
	text, err := os.ReadFile(filepath.Join(m.root, path))
	if err != nil {
		return nil, err
	}
	m.files[path], err = parse(path, string(text))
	return m.files[path], err
}

func parse(path, text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	s := &source{path: path, text: text, pkg: file.Name.Name}
	for _, d := range file.Decls {
		if d, ok := d.(*ast.FuncDecl); ok && d.Body != nil {
			s.funcs = append(s.funcs, &function{
				decl:    d,
				start:   offset(d.Type.Func),
				nameEnd: offset(d.Name.End()),
				body:    offset(d.Body.Lbrace) + 1,
				end:     offset(d.End()),
			})
		}
	}
	return s, nil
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

// patchedFile matches the line of a diff that names a changed file.
var patchedFile = regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`)

// applyPatch applies a patch to temporary copies of the files that it names, and stores the result in mutant. The patch
// still applies if lines have moved, or if the context has changed beyond the lines next to each edit.
func (m module) applyPatch(mutant *Mutant, patch string) error {
	originals := fstest.MapFS{}
	for _, match := range patchedFile.FindAllStringSubmatch(patch, -1) {
		s, err := m.source(match[1])
		if err != nil {
			return err
		}
		originals[s.path] = &fstest.MapFile{Data: []byte(s.text)}

		if pkg := "./" + path.Dir(s.path); !mutant.skipSweep && !slices.Contains(mutant.tests, pkg) {
			mutant.tests = append(mutant.tests, pkg)
		}
	}

	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, originals); err != nil {
		return err
	}

	git := exec.Command("git", "apply", "-C1", "--ignore-whitespace", "-")
	git.Stdin = strings.NewReader(patch)
	git.Dir = dir
	git.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir)) // ignore any enclosing repository
	if out, err := git.CombinedOutput(); err != nil {
		return fmt.Errorf("git apply: %w: %s", err, out)
	}

	files := map[string]string{}
	onlyBodies := true
	for name := range originals {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		files[name] = string(text)

		changes, ok := m.files[name].compare(files[name])
		mutant.changes = append(mutant.changes, changes...)
		onlyBodies = onlyBodies && ok
	}
	if !onlyBodies {
		mutant.changes = nil
		mutant.files = files
	}
	return nil
}

// compare returns the function bodies that differ in another version of the file. It reports false if anything else
// differs, or if a changed function cannot forward its calls.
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

var selectedMutant, _ = strconv.Atoi(os.Getenv("` + SelectorEnv + `"))
`

// render returns the text of the file with one extra function per variant, and the switches that call them. Line
// directives make the compiler report errors in the variants of mutant N under the file name "mutantN".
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

// names returns the names in a parameter list, spelled as call arguments.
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
