package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"

	"ticketing/sim/adapter/wasm"
	"ticketing/sim/spec"
)

// operators maps each binary operator to its replacement.
var operators = map[token.Token]string{
	token.LSS: "<=", token.LEQ: "<", token.GTR: ">=", token.GEQ: ">", token.EQL: "!=", token.NEQ: "==",
	token.ADD: "-", token.SUB: "+", token.MUL: "/", token.QUO: "*", token.REM: "/",
	token.AND: "|", token.OR: "&", token.XOR: "|", token.SHL: ">>", token.SHR: "<<",
	token.LAND: "||", token.LOR: "&&",
}

// opposites maps predeclared identifiers to their replacements.
var opposites = map[string]string{"true": "false", "false": "true", "min": "max", "max": "min"}

// A target is a package for which generic mutants are generated.
type target struct {
	dir      string
	prefix   string   // prepended to function names; its slash keeps the pattern "*" from matching them
	excluded []string // names of files and functions that are not mutated
	client   string   // the client that runs this package
}

// targets lists the packages to mutate. We exclude code that does not affect protocol behavior: text formatting,
// coverage counters, argument validation, and helpers that copy and encode state for the model checker.
var targets = []target{
	{dir: "client/demux", client: spec.Core, excluded: []string{
		"core.go", "probes.go", "enum_string.go", "kind_string.go", "print.go", "sizes.go", "state.go",
		"encode.go", "options.go",
		"New", "copyFrom", "live",
	}},
	{dir: "client", prefix: "client/", client: wasm.Full},
}

// generate returns generic mutants for every function whose name matches one of the patterns. The mutants are not
// guaranteed to compile.
func (m module) generate(patterns []string) (all []*mutant, err error) {
	for _, t := range targets {
		sources, err := m.sources(t.dir)
		if err != nil {
			return nil, err
		}
		skipped := instrumentationOf(sources)
		for _, s := range sources {
			if !slices.Contains(t.excluded, path.Base(s.path)) {
				all = append(all, t.mutate(s, patterns, skipped)...)
			}
		}
	}
	return all, nil
}

// mutate returns mutants for the functions in s whose names match one of the patterns.
func (t target) mutate(s *source, patterns []string, skipped instrumentation) (all []*mutant) {
	for _, f := range s.funcs {
		ok := matchesAny(patterns, t.prefix+f.name())
		if name := f.decl.Name.Name; ok && f.canForward() && !skipped[name] && !slices.Contains(t.excluded, name) {
			all = append(all, s.mutate(f, skipped)...)
		}
	}

	for _, m := range all {
		m.name = t.prefix + m.name
		m.client = t.client
		m.tests = []string{"./" + t.dir}
	}
	return all
}

// A mutator collects the generic mutants of one function.
type mutator struct {
	source   *source
	function *function
	skipped  instrumentation
	all      []*mutant
	seen     map[string]int // occurrences of each name, for numbering duplicates
}

func (s *source) mutate(f *function, skipped instrumentation) []*mutant {
	m := &mutator{source: s, function: f, skipped: skipped, seen: map[string]int{}}
	ast.Inspect(f.decl.Body, m.visit)
	return m.all
}

func (m *mutator) text(n ast.Node) string { return m.source.text[offset(n.Pos()):offset(n.End())] }

// replace adds a mutant that replaces n with text.
func (m *mutator) replace(n ast.Node, text string) {
	f := m.function
	name := fmt.Sprintf("%s: %s -> %s", f.name(), abbreviate(m.text(n)), abbreviate(text))
	m.seen[name]++
	if m.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", m.seen[name])
	}

	body := m.source.text[f.body:offset(n.Pos())] + text + m.source.text[offset(n.End()):f.end]
	m.all = append(m.all, &mutant{name: name, changes: []change{{function: f, body: body}}})
}

// negate adds a mutant that negates e, unless visit already produces an equivalent one.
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

// abbreviate puts text on one line and elides the middle if it is long.
func abbreviate(text string) string {
	const maxLen = 70
	text = strings.Join(strings.Fields(text), " ")
	if text == "" {
		return "nothing"
	}
	if len(text) > maxLen {
		text = text[:maxLen/2] + "..." + text[len(text)-maxLen/2:]
	}
	return text
}

// visit adds the mutants of n and reports whether to descend into its children.
func (m *mutator) visit(n ast.Node) bool {
	switch n := n.(type) {
	case ast.Stmt:
		if m.skipped.covers(n) {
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

// statement adds the mutants that delete s, negate its condition or change its results.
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

// instrumentation holds the names of functions whose only purpose is to record coverage or to panic. We do not mutate
// these functions or calls to them.
type instrumentation map[string]bool

// instrumentationOf finds a package's instrumentation functions. It inspects function bodies instead of relying on a
// naming convention.
func instrumentationOf(sources []*source) instrumentation {
	set := instrumentation{"Hit": true, "panic": true}
	for size := 0; size < len(set); {
		size = len(set)
		for _, s := range sources {
			for _, f := range s.funcs {
				if set.coversFunc(f.decl) {
					set[f.decl.Name.Name] = true
				}
			}
		}
	}
	return set
}

// coversFunc reports whether f calls instrumentation functions and has no other effects or results.
func (set instrumentation) coversFunc(f *ast.FuncDecl) bool {
	calls := false
	for n := range ast.Preorder(f.Body) {
		switch n := n.(type) {
		case *ast.ExprStmt:
			if calls = set.covers(n); !calls {
				return false
			}
		case *ast.AssignStmt:
			if _, variable := n.Lhs[0].(*ast.Ident); !variable {
				return false
			}
		case *ast.IncDecStmt, *ast.GoStmt, *ast.DeferStmt, *ast.SendStmt:
			return false
		}
	}
	return calls && f.Type.Results == nil
}

// covers reports whether s does nothing but call instrumentation.
func (set instrumentation) covers(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt:
		call, ok := s.X.(*ast.CallExpr)
		if !ok {
			return false
		}
		name := types.ExprString(call.Fun)
		return set[name[strings.LastIndex(name, ".")+1:]]
	case *ast.BlockStmt:
		return !slices.ContainsFunc(s.List, func(s ast.Stmt) bool { return !set.covers(s) })
	case *ast.IfStmt:
		return set.covers(s.Body) && (s.Else == nil || set.covers(s.Else))
	}
	return false
}
