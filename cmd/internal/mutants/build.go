package mutants

import (
	"context"
	"encoding/json"
	"fmt"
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
)

// variable is the environment variable with the number of the selected bug. Without it there is none.
const variable = "TICKETING_BUG"

// program is the worker with all bugs that compile. A bug has its index as number, from 1.
type program struct {
	module
	dir     string         // for the files of the build
	invalid map[int]string // why a bug does not compile

	building sync.Mutex // of tests
}

func (m module) build(ctx context.Context, dir string, all []*Mutant) (*program, error) {
	for i, mutant := range all {
		for _, c := range mutant.changes {
			c.function.copies = append(c.function.copies, copied{i + 1, c.body})
		}
	}
	p := &program{module: m, dir: dir, invalid: map[int]string{}}
	for {
		out, err := p.compile(ctx, p.changedFiles())
		if err == nil || !p.drop(out) {
			return p, err
		}
	}
}

// alone makes a program with one bug, which changes whole files.
func (p *program) alone(ctx context.Context, m *Mutant) (*program, error) {
	dir, err := os.MkdirTemp(p.dir, "alone")
	if err != nil {
		return nil, err
	}
	own := &program{module: p.module, dir: dir}
	_, err = own.compile(ctx, m.files)
	return own, err
}

// compile builds the worker with other texts for some files. It returns the messages of the compiler.
func (p *program) compile(ctx context.Context, files map[string]string) (messages string, err error) {
	replace := map[string]string{}
	for name, text := range files {
		to := filepath.Join(p.dir, strings.ReplaceAll(name, "/", "-"))
		replace[filepath.Join(p.root, name)] = to
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(p.overlay(), text, 0o600); err != nil {
		return "", err
	}
	c := p.command(ctx, 0, "go", "build", "-buildvcs=false", "-gcflags=ticketing/...=-e",
		"-overlay", p.overlay(), "-o", p.worker(), "./"+Dir+"/worker")
	c.Env = append(c.Env, "CGO_ENABLED=0") // a program that is linked as a whole starts faster
	out, err := c.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("go build: %w: %s", err, out)
	}
	return string(out), err
}

func (p *program) overlay() string { return filepath.Join(p.dir, "overlay.json") }
func (p *program) worker() string  { return filepath.Join(p.dir, "worker") }

// command is a command in the root of the module, with a bug selected.
func (p *program) command(ctx context.Context, bug int, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = p.root
	c.WaitDelay = time.Second // for tests that go on after the go command was stopped
	c.Env = append(os.Environ(), variable+"="+strconv.Itoa(bug))
	return c
}

// changedFiles are the files with bugs, and a switch for each of their packages.
func (p *program) changedFiles() map[string]string {
	files := map[string]string{}
	for name, s := range p.files {
		if slices.ContainsFunc(s.funcs, func(f *function) bool { return len(f.copies) > 0 }) {
			files[name] = s.render()
			files[path.Dir(name)+"/planted_bug.go"] = fmt.Sprintf(switchFile, s.pkg)
		}
	}
	return files
}

// compileError is a message of the compiler about a copy of a function.
var compileError = regexp.MustCompile(`(?m)\bbug(\d+):\d+: (.*)$`)

// drop removes the bugs that the compiler complains about. It reports whether there are any.
func (p *program) drop(messages string) bool {
	found := compileError.FindAllStringSubmatch(messages, -1)
	for _, m := range found {
		number, _ := strconv.Atoi(m[1])
		p.invalid[number] = m[2]
	}
	for _, s := range p.files {
		for _, f := range s.funcs {
			f.copies = slices.DeleteFunc(f.copies, func(c copied) bool { return p.invalid[c.number] != "" })
		}
	}
	return len(found) > 0
}
