package main

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const (
	// These packages judge a client. If they used its codec, they would share the bugs of that, and so miss them.
	judges patterns = "checker/... model/wire03 sim/... cmd/internal/live"

	// These packages below them are clients.
	clients patterns = "sim/example/..."
)

// notation lists the functions and methods of package wire that convert between messages and text. They see no frame.
var notation = strings.Fields("String Describe Error ParseText")

// checkCodec reports uses of the client's codec: its functions, and its constants other than those of its own types.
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
			r.add(name.Pos(), "%s must not use %s of the client's codec: use model/wire03", local(p), o.Name())
		}
	}
}
