package main

import (
	"go/ast"
	"go/parser"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/packages"
)

const porcupine = " github.com/anishathalye/porcupine"

// rules restricts what packages may import besides the standard library. Every rule that matches a package applies.
// Tests may import anything.
var rules = []struct{ packages, mayImport patterns }{
	// Code that ships to users depends on neither the simulator nor another module.
	{packages: shipped, mayImport: shipped},

	// The model and the checkers apply to any client and to histories of real services.
	{packages: "model", mayImport: "model/..." + porcupine},
	{packages: "model/...", mayImport: "model/... client/wire golang.org/x/text/..." + porcupine},
	{packages: "checker", mayImport: "model/..." + porcupine},
	{packages: "checker/...", mayImport: "checker/... model/... client/wire client/demux" + porcupine},

	// The contract checker is client-independent, so that changes to our client cannot affect it.
	{packages: "checker/internal/contract " + facts, mayImport: facts + " model/... client/wire"},

	// The example client can expose false alarms only if it stays independent of our client.
	{packages: "sim/example/locks", mayImport: "client/wire"},

	// The recorder only observes events.
	{packages: "sim/internal/recorder", mayImport: leaves + " model/... client/wire"},

	// The simulated network, clocks and choices know nothing about locks.
	{packages: "network " + leaves, mayImport: leaves + " model/fault model/probe"},
}

const (
	shipped = "client client/demux client/wire client/internal/... model/probe"
	facts   = "checker/internal/facts checker/internal/check"
	leaves  = "model/state sim/engine/choice sim/engine/clock"
)

// layers lists the sim directories from lowest to highest, followed by cmd. A package may import only from its own
// layer and lower ones.
var layers = []patterns{
	"sim/engine/...",
	"sim/adapter/... sim/internal/full", // package wasm compiles the full guest, so go mod vendor must find it there
	"sim/property",
	"sim/spec",
	"sim/summary",
	"sim/internal/stack",
	"sim/internal/cluster/config",
	"sim/internal/cluster/locate",
	"sim/internal/cluster/frames",
	"sim/internal/cluster/env",
	"sim/internal/cluster/servers",
	"sim/internal/cluster/clients",
	"sim/internal/cluster/workload",
	"sim/internal/cluster/forger",
	"sim/internal/cluster/nemesis",
	"sim/internal/...",
	"sim",
	"sim/tool/...",
	"sim/simtest/... sim/apptest",
	"sim/example/...",
	"sim/drivers/...",
	"cmd/...",
}

// Code outside the cluster may import only the parts that describe a run.
const (
	cluster      patterns = "sim/internal/cluster/..."
	clusterFront patterns = "sim/internal/cluster sim/internal/cluster/config sim/internal/cluster/locate"
)

// layerOf returns a package's index in layers, or -1 if it does not belong to a layer.
func layerOf(path string) int {
	return slices.IndexFunc(layers, func(layer patterns) bool { return layer.match(path) })
}

// checkImports reports imports that violate the rules or the layers.
func checkImports(r *report, p *packages.Package) {
	layer := layerOf(local(p))
	if layer < 0 && patterns("sim/...").match(local(p)) && len(p.Syntax) > 0 {
		r.add(p.Syntax[0].Package, "%s is in no layer: add its folder to .ci/lint/imports.go", local(p))
	}

	for _, f := range slices.Concat(p.Syntax, otherPlatforms(r, p)) {
		for _, spec := range f.Imports {
			path, _ := strconv.Unquote(spec.Path.Value)
			path, inModule := strings.CutPrefix(path, modulePath)
			if !inModule && !strings.Contains(path, ".") {
				continue // standard library
			}

			if layer >= 0 && layerOf(path) > layer {
				r.add(spec.Pos(), "%s must not import %s, which is in a higher layer", local(p), path)
			}
			if cluster.match(path) && !clusterFront.match(path) && !cluster.match(local(p)) {
				r.add(spec.Pos(), "%s must not import %s, which is private to the cluster", local(p), path)
			}
			for _, rule := range rules {
				if rule.packages.match(local(p)) && !rule.mayImport.match(path) {
					r.add(spec.Pos(), "%s must not import %s", local(p), path)
				}
			}
		}
	}
}

// otherPlatforms parses the imports of the files in p that build constraints exclude on this platform.
func otherPlatforms(r *report, p *packages.Package) (files []*ast.File) {
	for _, name := range p.IgnoredFiles {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		if f, err := parser.ParseFile(r.fset, name, nil, parser.ImportsOnly); err == nil { // gofmt reports the errors.
			files = append(files, f)
		}
	}
	return files
}
