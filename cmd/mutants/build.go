package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/sim/adapter/wasm"
)

const noMutant = 0

// A program is a build of the module with mutants compiled in. The worker binary is built up front; WebAssembly guests
// and test binaries are built on demand.
type program struct {
	module
	dir   string   // holds the overlay and the binaries
	calls sync.Map // memoized calls, by key; see [program.once]
}

// build compiles the mutants into a single worker binary in dir. It assigns IDs to the mutants in order, starting at 1.
// A mutant that does not compile is left out and has its err field set.
func (m module) build(ctx context.Context, dir string, all []*mutant) (*program, error) {
	for i, x := range all {
		for _, c := range x.changes {
			c.function.variants = append(c.function.variants, variant{id: i + 1, body: c.body})
		}
	}

	p := &program{module: m, dir: dir}
	for {
		err := p.compile(ctx, p.mutatedFiles())
		if err == nil {
			return p, p.buildWorker(ctx)
		}
		if !p.dropInvalid(all, err.Error()) {
			return p, err
		}
	}
}

// programOf returns a program that contains x: either p or, if x replaces whole files, a separate build.
func (p *program) programOf(ctx context.Context, x *mutant) (*program, error) {
	if x.err != nil || x.files == nil {
		return p, x.err
	}
	separate, err := p.compileSeparately(ctx, x)
	if err != nil {
		return nil, err
	}
	return separate, separate.buildWorker(ctx)
}

// compileSeparately compiles a new program for a mutant that replaces whole files. It does not build the worker.
func (p *program) compileSeparately(ctx context.Context, x *mutant) (*program, error) {
	dir, err := os.MkdirTemp(p.dir, "separate")
	if err != nil {
		return nil, err
	}
	separate := &program{module: p.module, dir: dir}
	return separate, separate.compile(ctx, x.files)
}

// compile writes an overlay with the given file contents, keyed by path, and compiles their packages.
func (p *program) compile(ctx context.Context, files map[string]string) error {
	var packages []string
	for name := range files {
		packages = append(packages, "./"+path.Dir(name))
	}

	files = maps.Clone(files)
	files["cmd/ticketsim/mutant_guest.go"] = fmt.Sprintf(guestLoader, p.path)
	replace := map[string]string{}
	for name, text := range files {
		replace[filepath.Join(p.root, name)] = p.file(name)
		if err := os.WriteFile(p.file(name), []byte(text), 0o600); err != nil {
			return err
		}
	}

	overlay, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always marshal
	if err := os.WriteFile(p.overlay(), overlay, 0o600); err != nil {
		return err
	}
	if packages == nil {
		return nil
	}
	// "go list -export" compiles the packages but, unlike "go build", skips linking.
	return p.goBuild(ctx, "list", append([]string{"-export", "-f={{/* print only errors */}}"}, packages...)...)
}

func (p *program) buildWorker(ctx context.Context) error {
	return p.goBuild(ctx, "build", "-o", p.worker(), "./"+packageDir+"/internal/worker")
}

// guest returns the path of the client's WebAssembly binary, with all mutants compiled in. The first call builds the
// binary and warms the native code cache for the workers.
func (p *program) guest(ctx context.Context, client string) (file string, err error) {
	file = p.guestFile(client)
	return file, p.once(file, func() error {
		pkg := client
		if strings.HasPrefix(pkg, "./") {
			pkg = filepath.Join(p.root, pkg)
		}
		if err := wasm.Compile(ctx, pkg, file, "-overlay", p.overlay()); err != nil {
			return err
		}
		_, err := wasm.Load(ctx, client, file)
		return err
	})
}

// goBuild runs a go subcommand with the mutated files overlaid on the source tree. It always passes the same flags, so
// that builds can reuse each other's cached packages. The flags make the compiler report every error (-e) and omit
// debug information to save time.
func (p *program) goBuild(ctx context.Context, subcommand string, args ...string) error {
	c := p.command(ctx, noMutant, "go", subcommand, "-buildvcs=false", "-gcflags="+p.path+"/...=-e -dwarf=false",
		"-ldflags=-s -w", "-overlay", p.overlay())
	c.Args = append(c.Args, args...)
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("go: %v: %s", err, out)
	}
	return nil
}

// file maps a slash-separated name to a file in the build directory.
func (p *program) file(name string) string {
	return filepath.Join(p.dir, strings.ReplaceAll(name, "/", "-"))
}

func (p *program) guestFile(client string) string { return p.file(client + ".wasm") }

func (p *program) overlay() string { return p.file("overlay.json") }
func (p *program) worker() string  { return p.file("worker") }

// command returns a command that runs in the module root with the given mutant enabled.
func (p *program) command(ctx context.Context, id int, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = p.root
	c.WaitDelay = time.Second // children of a killed process may keep its output open
	c.Env = append(os.Environ(), job.SelectorEnv+"="+strconv.Itoa(id))
	return c
}

// mutatedFiles returns the files that contain mutants, and a selector file for each of their packages.
func (p *program) mutatedFiles() map[string]string {
	files := map[string]string{}
	for name, s := range p.files {
		if text := s.render(); text != s.text {
			files[name] = text
			files[path.Dir(name)+"/selected_mutant.go"] = fmt.Sprintf(selectorFile, s.pkg)
		}
	}
	return files
}

// variantError matches a compiler message about a variant. See the line directives in source.render.
var variantError = regexp.MustCompile(`(?m)\bmutant(\d+):\d+: (.*)$`)

// dropInvalid removes the mutants rejected by the compiler and reports whether there were any.
func (p *program) dropInvalid(all []*mutant, compilerOutput string) bool {
	matches := variantError.FindAllStringSubmatch(compilerOutput, -1)
	for _, match := range matches {
		id, _ := strconv.Atoi(match[1])
		all[id-1].err = errors.New(match[2])
	}

	for _, s := range p.files {
		for _, f := range s.funcs {
			f.variants = slices.DeleteFunc(f.variants, func(v variant) bool { return all[v.id-1].err != nil })
		}
	}
	return len(matches) > 0
}
