package main

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/packages"
)

const (
	// Deterministic packages must behave identically on every run and every platform.
	deterministic patterns = "client/demux/... client/wire/... network/... model/... checker/... sim/..."

	// These parts of the simulator are exempt. They schedule simulations, store and render results, or host or run
	// clients.
	nondeterministic patterns = "sim/tool/... sim/simtest/... sim/apptest sim/example/... sim/internal/full " +
		"sim/adapter/host sim/adapter/wasm/... sim/adapter/process/... sim/adapter/internal/cache"

	// This part of sim/tool is not exempt, because a seed must shrink to the same run everywhere.
	shrinker patterns = "sim/tool/internal/shrink"

	// Deterministic packages must not import these.
	forbidden patterns = "C context crypto/rand hash/maphash log/... math/rand/... net/... os/... runtime/... " +
		"sync/... syscall/... unique unsafe weak"
)

// exceptions maps a package to the forbidden imports it may use because they do not affect its results.
var exceptions = map[string]patterns{
	"sim/adapter":        "context",       // only passes on the context that abandons a run, which then has no result
	"sim/internal/stack": "runtime/debug", // reads the stack of a panic
}

// clockFree lists the names in package time that do not involve a clock.
var clockFree = strings.Fields("Duration Nanosecond Microsecond Millisecond Second Minute Hour ParseDuration")

// allowOrder, followed by a reason, permits a range over a map on the next line. The order must not affect the result.
const allowOrder = "//lint:sorted "

// checkDeterministic reports clocks, goroutines, channels, locks, floating point and iteration over maps.
func checkDeterministic(r *report, p *packages.Package) {
	for _, name := range p.IgnoredFiles {
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			r.add(p.Syntax[0].Package, "a deterministic package must not have platform-specific files: %s",
				filepath.Base(name))
		}
	}

	for _, f := range p.Syntax {
		c := &fileChecker{report: r, Package: p, allowed: map[int]bool{}}
		for _, group := range f.Comments {
			for _, comment := range group.List {
				if strings.HasPrefix(comment.Text, allowOrder) {
					c.allowed[p.Fset.Position(comment.Pos()).Line+1] = true
				}
			}
		}
		ast.Inspect(f, func(n ast.Node) bool {
			c.node(n)
			return true
		})
	}
}

// A fileChecker checks one file of a deterministic package.
type fileChecker struct {
	*report
	*packages.Package
	allowed map[int]bool // lines that follow an allowOrder directive
}

func (c *fileChecker) add(n ast.Node, format string, args ...any) {
	c.report.add(n.Pos(), format, args...)
}

func (c *fileChecker) node(n ast.Node) {
	switch n := n.(type) {
	case *ast.ImportSpec:
		path, _ := strconv.Unquote(n.Path.Value)
		if forbidden.match(path) && !exceptions[local(c.Package)].match(path) {
			c.add(n, "a deterministic package must not import %s", path)
		}
	case *ast.GoStmt:
		c.add(n, "a deterministic package must not start a goroutine")
	case *ast.Ident:
		c.use(n)
	case *ast.RangeStmt:
		if _, ok := c.typeOf(n.X).(*types.Map); ok && !c.allowed[c.Fset.Position(n.Pos()).Line] {
			c.add(n, "map order is random: sort the keys first, or write %sREASON above the loop", allowOrder)
		}
	}
	if e, ok := n.(ast.Expr); ok {
		c.expression(e)
	}
}

// use checks a use of a name from another package.
func (c *fileChecker) use(n *ast.Ident) {
	o := c.TypesInfo.Uses[n]
	if o == nil || o.Pkg() == nil || o.Parent() != o.Pkg().Scope() {
		return
	}
	switch name := o.Pkg().Path() + "." + o.Name(); {
	case o.Pkg().Path() == "time" && !slices.Contains(clockFree, o.Name()):
		c.add(n, "a deterministic package must not use %s", name)
	case name == modulePath+"client/demux.New" || name == modulePath+"client/demux.Machine":
		if at := local(c.Package); strings.HasPrefix(at, "sim/") && at != "sim/adapter/core" {
			c.add(n, "%s must not use %s: it has to work with any core", at, name)
		}
	}
}

func (c *fileChecker) expression(e ast.Expr) {
	switch t := c.typeOf(e).(type) {
	case *types.Chan:
		c.add(e, "a deterministic package must not use channels")
	case *types.Basic:
		if t.Info()&(types.IsFloat|types.IsComplex) != 0 && t.Info()&types.IsUntyped == 0 {
			c.add(e, "a deterministic package must not use %s: platforms round differently", t)
		}
	}
}

func (c *fileChecker) typeOf(e ast.Expr) types.Type {
	if t := c.TypesInfo.TypeOf(e); t != nil {
		return t.Underlying()
	}
	return nil
}
