package mutants

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// operators are the operators that replace an operator.
var operators = map[token.Token]string{
	token.LSS: "<=", token.LEQ: "<", token.GTR: ">=", token.GEQ: ">", token.EQL: "!=", token.NEQ: "==",
	token.ADD: "-", token.SUB: "+", token.MUL: "/", token.QUO: "*", token.REM: "/",
	token.AND: "|", token.OR: "&", token.XOR: "|", token.SHL: ">>", token.SHR: "<<",
	token.LAND: "||", token.LOR: "&&",
}

var opposites = map[string]string{"true": "false", "false": "true", "min": "max", "max": "min"}

// layer is a package that has generic mutants.
type layer struct {
	dir      string
	prefix   string   // of the names of its functions: * does not match a slash, so it finds only the core
	excluded []string // files and functions
	tests    []string // as in Mutant
}

// What the excluded files and functions of the core do has no effect on the protocol: text for people, counters, checks
// of arguments, and the copies and encodings of states for a complete search.
var layers = []layer{
	{dir: "client/demux/", excluded: []string{
		"core.go", "probes.go", "dump.go", "print.go", "sizes.go", "state.go", "encode.go", "options.go",
		"New", "copyFrom", "live", "countMatched", "mustBeValid", "mustBeNew",
	}},
	{dir: "client/", prefix: "client/", tests: []string{"./sim/fullclient", "./client"}},
}

// generic makes the generic mutants of the client, of functions whose names match a pattern of path.Match. Some mutants
// do not compile.
func generic(m module, pattern string) (all []*Mutant, err error) {
	known, err := survivors(m)
	if err != nil {
		return nil, err
	}
	for _, l := range layers {
		files, err := filepath.Glob(filepath.Join(m.root, l.dir, "*.go"))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			name := filepath.Base(file)
			if strings.HasSuffix(name, "_test.go") || slices.Contains(l.excluded, name) {
				continue
			}
			s, err := m.source(l.dir + name)
			if err != nil {
				return nil, err
			}
			for _, f := range s.funcs {
				ok, _ := path.Match(pattern, l.prefix+f.name())
				if ok && f.callable() && !slices.Contains(l.excluded, f.decl.Name.Name) {
					for _, m := range s.mutate(f) {
						m.Name, m.tests = l.prefix+m.Name, l.tests
						all = append(all, m)
					}
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(m *Mutant) bool { return slices.Contains(known, m.Name) }), nil
}

// survivors reads the names of the mutants that no world notices, for good reasons. They are the indented lines of
// survivors.txt; the line before them has the reason.
func survivors(m module) (names []string, err error) {
	text, err := os.ReadFile(filepath.Join(m.root, Dir, "survivors.txt"))
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "\t"); ok {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names, err
}

// name is the name of the function with the type of its receiver, as in Machine.dial.
func (f *function) name() string {
	if f.decl.Recv == nil {
		return f.decl.Name.Name
	}
	t, _, _ := strings.Cut(types.ExprString(f.decl.Recv.List[0].Type), "[")
	return strings.TrimPrefix(t, "*") + "." + f.decl.Name.Name
}

type mutator struct {
	source   *source
	function *function
	all      []*Mutant
	seen     map[string]int
}

func (s *source) mutate(f *function) []*Mutant {
	m := &mutator{source: s, function: f, seen: map[string]int{}}
	ast.Inspect(f.decl.Body, m.visit)
	return m.all
}

func (m *mutator) text(n ast.Node) string { return m.source.text[offset(n.Pos()):offset(n.End())] }

// replace makes the mutant with another text in the place of a node.
func (m *mutator) replace(n ast.Node, text string) {
	f, all := m.function, m.source.text
	name := fmt.Sprintf("%s: %s -> %s", f.name(), short(m.text(n)), short(text))
	if m.seen[name]++; m.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", m.seen[name])
	}
	body := all[f.body:offset(n.Pos())] + text + all[offset(n.End()):f.end]
	m.all = append(m.all, &Mutant{Name: name, changes: []change{{f, body}}})
}

// negate makes the mutant with the opposite condition, if no other mutant does the same.
func (m *mutator) negate(e ast.Expr) {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		if e.Op == token.EQL || e.Op == token.NEQ {
			return
		}
	case *ast.UnaryExpr:
		return
	case *ast.Ident:
		if opposites[e.Name] != "" {
			return
		}
	}
	m.replace(e, "!("+m.text(e)+")")
}

// short is a text on one line, without its middle if it is long.
func short(text string) string {
	const most = 70
	text = strings.Join(strings.Fields(text), " ")
	if text == "" {
		return "nothing"
	}
	if len(text) > most {
		text = text[:most/2] + "..." + text[len(text)-most/2:]
	}
	return text
}

// visit makes the mutants of one node, and reports whether its children have any.
func (m *mutator) visit(n ast.Node) bool {
	switch n := n.(type) {
	case ast.Stmt:
		if counts(n) {
			return false
		}
		m.statement(n)
	case *ast.BinaryExpr:
		x, y := m.text(n.X), m.text(n.Y)
		m.replace(n, x+" "+operators[n.Op]+" "+y)
		if n.Op == token.LAND || n.Op == token.LOR {
			m.replace(n, x)
			m.replace(n, y)
		}
	case *ast.UnaryExpr:
		if n.Op == token.NOT {
			m.replace(n, m.text(n.X))
		}
	case *ast.BasicLit:
		if n.Kind == token.INT {
			m.replace(n, "("+n.Value+" + 1)")
		}
	case *ast.Ident:
		if other := opposites[n.Name]; other != "" {
			m.replace(n, other)
		}
	}
	return true
}

// statement removes a statement, or negates its condition.
func (m *mutator) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.ExprStmt, *ast.DeferStmt, *ast.BranchStmt, *ast.IncDecStmt:
		m.replace(s, "")
	case *ast.AssignStmt:
		if s.Tok != token.DEFINE {
			m.replace(s, "")
		}
	case *ast.IfStmt:
		m.negate(s.Cond)
	case *ast.CaseClause:
		if s.List != nil {
			m.replace(s, "")
		}
	case *ast.ReturnStmt:
		if len(s.Results) == 0 {
			m.replace(s, "")
		}
		for _, r := range s.Results {
			if _, ok := r.(*ast.BasicLit); !ok {
				m.replace(r, "("+m.text(r)+") + 1")
				m.negate(r)
			}
		}
	}
}

// counts reports whether a statement does nothing but count, or panic.
func counts(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := s.X.(*ast.CallExpr)
		if !ok {
			return false
		}
		name := types.ExprString(call.Fun)
		name = name[strings.LastIndex(name, ".")+1:]
		return strings.HasPrefix(name, "count") || strings.HasPrefix(name, "mustBe") || name == "panic"
	case *ast.BlockStmt:
		return !slices.ContainsFunc(s.List, func(s ast.Stmt) bool { return !counts(s) })
	case *ast.IfStmt:
		return counts(s.Body) && (s.Else == nil || counts(s.Else))
	}
	return false
}
