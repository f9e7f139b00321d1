package main

import (
	"go/ast"
	"go/types"
	"strings"

	"golang.org/x/tools/go/packages"
)

// checkDocs reports packages and exported names without a doc comment. A group of constants or variables may share one
// comment. Unlike golint and its successors, checkDocs does not exempt common methods such as String.
func checkDocs(r *report, p *packages.Package) {
	check := func(name *ast.Ident, doc string) {
		if name.IsExported() && doc == "" {
			r.add(name.Pos(), "%s has no doc comment", name)
		}
	}

	packageDoc := ""
	for _, f := range p.Syntax {
		packageDoc += f.Doc.Text()
		if ast.IsGenerated(f) {
			continue
		}

		for _, decl := range f.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				if !hasUnexportedReceiver(d) {
					check(d.Name, d.Doc.Text())
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					switch s := spec.(type) {
					case *ast.TypeSpec:
						check(s.Name, d.Doc.Text()+s.Doc.Text())
					case *ast.ValueSpec:
						for _, name := range s.Names {
							check(name, d.Doc.Text()+s.Doc.Text())
						}
					}
				}
			}
		}
	}

	if packageDoc == "" && len(p.Syntax) > 0 {
		r.add(p.Syntax[0].Package, "package %s has no doc comment", p.Name)
	}
}

func hasUnexportedReceiver(d *ast.FuncDecl) bool {
	return d.Recv != nil && !ast.IsExported(strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*"))
}
