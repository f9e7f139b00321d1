package wasm

import (
	"context"
	"errors"
	"runtime"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"

	"ticketing/model/trace"
)

// The functions that package guest exports.
const (
	bootFunction = "ticketing_boot"
	stepFunction = "ticketing_step"
)

var errNotGuest = errors.New("its main function does not call guest.Main")

// A program is a guest that has been compiled to machine code. It is safe for concurrent use.
type program struct {
	hash    uint64
	env     []string
	traits  trace.Traits // as the guest declares them
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

func newProgram(ctx context.Context, code []byte, env []string) (*program, error) {
	code, err := instrument(code)
	if err != nil {
		return nil, err
	}
	p := &program{hash: hash(code), env: env}

	config := wazero.NewRuntimeConfig().WithMemoryLimitPages(memoryMax / pageSize)
	if dir, err := cacheEntry("native", p.hash); err == nil { // without a cache, loading only takes longer
		if cache, err := wazero.NewCompilationCacheWithDir(dir); err == nil {
			config = config.WithCompilationCache(cache)
		}
	}

	p.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	if err := p.compile(ctx, code); err != nil {
		p.runtime.Close(ctx)
		return nil, err
	}
	return p, nil
}

// compile translates code, and boots it once to learn its traits.
func (p *program) compile(ctx context.Context, code []byte) (err error) {
	if err := defineImports(ctx, p.runtime); err != nil {
		return err
	}
	p.module, err = p.runtime.CompileModule(experimental.WithCompilationWorkers(ctx, runtime.GOMAXPROCS(0)), code)
	if err != nil {
		return err
	}
	if p.module.ExportedFunctions()[bootFunction] == nil {
		return errNotGuest
	}

	m, err := newMachine(p)
	if err != nil {
		return err
	}
	p.traits = m.hello.Traits
	return m.close()
}
