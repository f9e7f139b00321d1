package wasm

import (
	"context"
	"errors"
	"runtime"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"

	"ticketing/model/trace"
	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/internal/cache"
)

// Functions exported by package guest.
const (
	bootFunction = "ticketing_boot"
	stepFunction = "ticketing_step"
)

// compilerBytes is about how much memory it takes to compile a guest to machine code.
const compilerBytes = 512 << 20

var errNotGuest = errors.New("its main function does not call guest.Main")

// A program is a guest that has been compiled to machine code. It is safe for concurrent use.
type program struct {
	hash    uint64
	env     []string
	points  *pointInserter // nil unless the code includes package guest
	traits  trace.Traits   // as declared by the guest
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

func newProgram(ctx context.Context, code []byte, env []string) (*program, error) {
	if err := host.CheckMemory(compilerBytes); err != nil {
		return nil, err
	}
	points := newPointInserter(code)
	code, err := instrument(code, points)
	if err != nil {
		return nil, err
	}
	p := &program{hash: cache.Key(code), env: env, points: points}

	config := wazero.NewRuntimeConfig().WithMemoryLimitPages(memoryMax / pageSize)
	err = cache.Use(ctx, "wasm/native", p.hash, func(dir string) error {
		compiled, err := wazero.NewCompilationCacheWithDir(dir)
		if err != nil {
			return err
		}
		return p.compile(ctx, code, config.WithCompilationCache(compiled))
	})
	if err != nil && ctx.Err() == nil { // the cache is optional, so retry without it
		err = p.compile(ctx, code, config)
	}
	if err != nil {
		return nil, err
	}
	if err := p.learnTraits(); err != nil {
		p.runtime.Close(ctx)
		return nil, err
	}
	return p, nil
}

// compile creates a runtime and compiles code to machine code. On failure, it closes the runtime.
func (p *program) compile(ctx context.Context, code []byte, config wazero.RuntimeConfig) (err error) {
	p.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	if err = defineImports(ctx, p.runtime); err == nil {
		p.module, err = p.runtime.CompileModule(experimental.WithCompilationWorkers(ctx, runtime.GOMAXPROCS(0)), code)
	}
	if err != nil {
		p.runtime.Close(ctx)
	}
	return err
}

// learnTraits boots the program once to obtain the traits the guest declares at startup.
func (p *program) learnTraits() error {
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
