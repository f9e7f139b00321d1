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
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// module is the sources of this module. Files are parsed once.
type module struct {
	root  string
	files map[string]*source // by path from the root
}

// source is a file, and the bodies of its functions that mutants have instead.
type source struct {
	path  string // from the root of the module
	text  string
	pkg   string
	funcs []*function
}

// function is a function with a body. The fields are offsets in the text of the file.
type function struct {
	decl    *ast.FuncDecl
	start   int // of the keyword func
	nameEnd int
	body    int // after the opening brace
	end     int // after the closing brace
	copies  []copied
}

// change is another body of a function, without the opening brace.
type change struct {
	function *function
	body     string
}

// copied is a change that is built in, with the number that selects it.
type copied struct {
	number int
	body   string
}

// openModule finds the module from the working directory.
func openModule(ctx context.Context) (module, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	name, root, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if err != nil || name != "ticketing" {
		return module{}, errors.New("the working directory is not in the sources of module ticketing")
	}
	return module{root, map[string]*source{}}, nil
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
			s.funcs = append(s.funcs, &function{decl: d, start: offset(d.Type.Func), nameEnd: offset(d.Name.End()),
				body: offset(d.Body.Lbrace) + 1, end: offset(d.End())})
		}
	}
	return s, nil
}

// offset is the offset of a position in the text of its file. The file is the only one of its set, which begins at 1.
func offset(p token.Pos) int { return int(p) - 1 }

// outside is the text of the file without the bodies of its functions.
func (s *source) outside() string {
	var b strings.Builder
	last := 0
	for _, f := range s.funcs {
		b.WriteString(s.text[last:f.body])
		last = f.end
	}
	return b.String() + s.text[last:]
}

var patched = regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`)

// patch returns the functions that a patch changes, or whole files if it changes more than bodies. git applies it to
// copies of the files. Their lines may have moved since the patch was made, and lines near a change may differ.
func (m module) patch(text string) (all []change, files map[string]string, err error) {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	names := patched.FindAllStringSubmatch(text, -1)
	for _, name := range names {
		s, err := m.source(name[1])
		if err != nil {
			return nil, nil, err
		}
		to := filepath.Join(dir, s.path)
		if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return nil, nil, err
		}
		if err := os.WriteFile(to, []byte(s.text), 0o600); err != nil {
			return nil, nil, err
		}
	}
	git := exec.Command("git", "apply", "-C1", "--ignore-whitespace", "-")
	git.Stdin = strings.NewReader(text)
	git.Dir = dir
	git.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir)) // no repository, whatever is above
	if out, err := git.CombinedOutput(); err != nil {
		return nil, nil, fmt.Errorf("git apply: %w: %s", err, out)
	}
	files = map[string]string{}
	bodies := true
	for _, name := range names {
		changed, err := os.ReadFile(filepath.Join(dir, name[1]))
		if err != nil {
			return nil, nil, err
		}
		files[name[1]] = string(changed)
		here, ok := m.files[name[1]].compare(string(changed))
		all, bodies = append(all, here...), bodies && ok
	}
	if !bodies {
		return nil, files, nil
	}
	return all, nil, nil
}

// compare returns the functions whose bodies differ in another version of the file. It reports false if there are other
// differences, or if a function cannot be replaced.
func (s *source) compare(changed string) (all []change, ok bool) {
	other, err := parse(s.path, changed)
	if err != nil || s.outside() != other.outside() {
		return nil, false
	}
	for i, f := range s.funcs {
		o := other.funcs[i]
		body := changed[o.body:o.end]
		if body == s.text[f.body:f.end] {
			continue
		}
		if !f.callable() {
			return nil, false
		}
		all = append(all, change{f, body})
	}
	return all, true
}

// switchFile declares the number of the selected bug, in each package that has bugs.
const switchFile = `package %s

import (
	"os"
	"strconv"
)

var plantedBug, _ = strconv.Atoi(os.Getenv("` + variable + `"))
`

// render returns the file with a copy of its functions for each bug. In messages a copy is a file of its own, bugN.
func (s *source) render() string {
	var b, copies strings.Builder
	last := 0
	for _, f := range s.funcs {
		if len(f.copies) == 0 {
			continue
		}
		b.WriteString(s.text[last:f.body] + "\nswitch plantedBug {\n")
		last = f.body
		for _, c := range f.copies {
			fmt.Fprintf(&b, "case %d: %s\n", c.number, f.call(c.number))
			fmt.Fprintf(&copies, "\n//line bug%d:1\n%s_bug%d%s%s\n",
				c.number, s.text[f.start:f.nameEnd], c.number, s.text[f.nameEnd:f.body], c.body)
		}
		b.WriteString("}\n")
	}
	return b.String() + s.text[last:] + copies.String()
}

// callable reports whether the receiver and all parameters have names, so that the function can call a copy.
func (f *function) callable() bool {
	for _, list := range []*ast.FieldList{f.decl.Recv, f.decl.Type.Params} {
		if n := names(list); len(n) != list.NumFields() || slices.Contains(n, "_") {
			return false
		}
	}
	return true
}

// call is a statement that does what a copy of the function does.
func (f *function) call(number int) string {
	name := fmt.Sprintf("%s_bug%d", f.decl.Name.Name, number)
	if f.decl.Recv != nil {
		name = names(f.decl.Recv)[0] + "." + name
	}
	call := name + "(" + strings.Join(names(f.decl.Type.Params), ", ") + ")"
	if f.decl.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// names are the names in a list of parameters, as arguments of a call.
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
