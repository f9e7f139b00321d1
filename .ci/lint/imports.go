package main

import (
	"strconv"
	"strings"

	"golang.org/x/tools/go/packages"
)

const porcupine = " github.com/anishathalye/porcupine"

// layers restricts what packages may import besides the standard library. Every rule that matches a package applies.
// Tests may import anything.
var layers = []struct{ packages, mayImport patterns }{
	// Code that ships to users depends on neither the simulator nor another module.
	{packages: shipped, mayImport: shipped},

	// The model and the checkers apply to any client and to histories of real services.
	{packages: "model", mayImport: "model/..." + porcupine},
	{packages: "model/...", mayImport: "model/... client/wire" + porcupine},
	{packages: "checker", mayImport: "model/..." + porcupine},
	{packages: "checker/...", mayImport: "checker/... model/... client/wire client/demux" + porcupine},

	// The contract knows no client, so that no change to ours can touch it.
	{packages: "checker/internal/contract " + facts, mayImport: facts + " model/... client/wire"},

	// The plain client is a control for false alarms only while it is independent of ours.
	{packages: "sim/example/locks", mayImport: "client/wire"},

	// The simulated network, clocks and choices know nothing about locks.
	{packages: "network " + leaves, mayImport: leaves + " model/fault model/probe"},
}

const (
	shipped = "client client/demux client/wire client/internal/... model/probe"
	facts   = "checker/internal/facts checker/internal/check"
	leaves  = "sim/engine/choice sim/engine/clock sim/engine/state"
)

// checkImports reports imports that violate the layers.
func checkImports(r *report, p *packages.Package) {
	for _, f := range p.Syntax {
		for _, spec := range f.Imports {
			path, _ := strconv.Unquote(spec.Path.Value)
			path, inModule := strings.CutPrefix(path, modulePath)
			if !inModule && !strings.Contains(path, ".") {
				continue // standard library
			}

			for _, l := range layers {
				if l.packages.match(local(p)) && !l.mayImport.match(path) {
					r.add(spec.Pos(), "%s must not import %s", local(p), path)
				}
			}
		}
	}
}
