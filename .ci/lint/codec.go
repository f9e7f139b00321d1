package main

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const (
	// These packages check clients. If they used the client's codec, they would share its bugs and fail to detect them.
	checkers patterns = "checker/... model/wire03 sim/... cmd/internal/live"

	// These packages are clients themselves, so they may use the codec.
	clients patterns = "sim/example/..."
)

// notation lists the functions and methods of package wire that convert messages to and from readable text. The
// checkers may call these, because none of them encodes or decodes a frame.
var notation = strings.Fields("String Describe Error ParseText")

// checkCodec reports each place where p uses a function, variable or constant from the client's codec (package wire).
// Using the codec's types and enum constants is allowed.
func checkCodec(r *report, p *packages.Package) {
	for name, o := range p.TypesInfo.Uses {
		if o.Pkg() == nil || o.Pkg().Path() != modulePath+"client/wire" {
			continue
		}

		shared := true
		switch o := o.(type) {
		case *types.Func:
			shared = slices.Contains(notation, o.Name())
		case *types.Const:
			_, shared = o.Type().(*types.Named)
		case *types.Var:
			shared = o.IsField()
		}
		if !shared {
			r.add(name.Pos(), "%s must not use %s from the client's codec: use model/wire03", local(p), o.Name())
		}
	}
}
