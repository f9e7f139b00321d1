package fullclient

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"ticketing/sim"
	"ticketing/sim/fullclient/world"
	"ticketing/sim/wasm"
)

// guest is the package that is compiled to WebAssembly.
const guest = "ticketing/sim/fullclient/guest"

// Load compiles the client of the sources around the working directory, once in a process. The first time takes half a
// minute; then a cache has the result. A program that was built with the tag guest has the client in it.
var Load = sync.OnceValues(load)

func load() (*wasm.Program, error) {
	cache, err := os.UserCacheDir()
	if err != nil && embedded != nil {
		return wasm.Load(embedded, "")
	}
	if err != nil {
		return nil, err
	}
	cache = filepath.Join(cache, "ticketing-full-client")
	code := embedded
	if code == nil {
		if err := os.MkdirAll(cache, 0o700); err != nil {
			return nil, err
		}
		if code, err = wasm.Build(guest, filepath.Join(cache, "guest.wasm")); err != nil {
			return nil, fmt.Errorf("%w (this needs Go, and a working directory in the sources of this module)", err)
		}
	}
	compiled := filepath.Join(cache, fmt.Sprintf("compiled-%016x", world.Hash(code)))
	if _, err := os.Stat(compiled); err != nil {
		old, _ := filepath.Glob(filepath.Join(cache, "compiled-*"))
		for _, dir := range old {
			if err := os.RemoveAll(dir); err != nil {
				return nil, err
			}
		}
	}
	return wasm.Load(code, compiled)
}

// Build identifies the compiled client. A seed means something for this one only.
func Build() sim.Hash {
	p, err := Load()
	if err != nil {
		return 0
	}
	return sim.Hash(p.Hash)
}

// Runner runs one world after another. It is not safe for concurrent use.
type Runner struct{ machine *wasm.Machine }

// NewRunner returns a runner. Load must have succeeded.
func NewRunner() *Runner {
	p, err := Load()
	if err != nil {
		panic(err)
	}
	return &Runner{p.NewMachine()}
}

func (r *Runner) Run(seed uint64) (sim.Result, *world.Report) {
	run := r.machine.Run(seed)
	var res sim.Result
	report := &world.Report{}
	switch {
	case errors.Is(run.Err, wasm.ErrHang):
		res = failed(sim.ClientHang, "the world does not end")
	case run.Err != nil:
		res = failed(sim.ClientCrash, crashFacts(run.Err.Error())...)
	default:
		report = world.Decode(run.Output)
		if res = judge(report); res.Verdict == sim.Pass && run.Timers > 1 { // the guest sleeps once
			res = failed(sim.ClientRest, "a timer is left after Close")
		}
	}
	res.Seed, res.Scenario, res.Hash = seed, sim.FullClient, sim.Hash(world.Hash(run.Output))
	return res, report
}

func failed(property string, facts ...string) sim.Result {
	return sim.Result{Verdict: sim.Violation, Property: property, Evidence: facts}
}
