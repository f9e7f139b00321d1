package wasm

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// runtimeEnv configures the guest's Go runtime. The garbage collector runs only when memory use nears the limit, which
// is rare.
//
// We disable stack shrinking because it moves stacks. That would leave the stack pointer dangling after a restore,
// since the pointer is not part of the memory snapshot.
var runtimeEnv = []string{"GOGC=off", "GOMEMLIMIT=96MiB", "GODEBUG=gcshrinkstackoff=1"}

// A machine is an instance of a program. It is reused for successive client processes.
type machine struct {
	ctx        context.Context // lets host functions find the machine
	module     api.Module
	stepFn     api.Function
	memory     memory
	points     *pointInserter // resolves preemption points to function names
	hello      abi.Hello
	bootOutput string // output printed before the snapshot; prepended to every process's log
	crashed    bool   // a call did not return normally, so the instance cannot be used again

	// Per-process state.
	now       trace.Time // time since the process started
	skew      trace.Time // sum of all wall-clock jumps
	sleep     trace.Time // time until the next timer fires, or trace.Never
	random    rand.ChaCha8
	scheduler scheduler
	log       clientlog.Log
	findings  []*trace.Failure // reported by the guest in the latest step

	transportFault func(fault.Fault, trace.ConnID) (bool, trace.Time) // see adapter.Setup.MaybeInject

	// Per-step state.
	countsSync bool // the active preemption countdown is the one for synchronization points
	message    []byte
	effects    []adapter.Effect
	output     console
	stacks     string // the guest's reply to a request for a stack dump
	err        error  // the first error reported by the guest
}

type machineKey struct{}

// newMachine instantiates p, runs it until it calls guest.Main, and snapshots its memory.
func newMachine(p *program) (*machine, error) {
	region, err := newRegion()
	if err != nil {
		return nil, fmt.Errorf("cannot allocate guest memory: %w", err)
	}
	m := &machine{memory: memory{region: region}, points: p.points}
	m.ctx = context.WithValue(context.Background(), machineKey{}, m)
	m.random.Seed([32]byte{})

	config := wazero.NewModuleConfig().WithName("").WithStartFunctions().
		WithStdout(&m.output).WithStderr(&m.output).WithRandSource(&m.random)
	for _, variable := range slices.Concat(p.env, runtimeEnv) {
		key, value, _ := strings.Cut(variable, "=")
		config = config.WithEnv(key, value)
	}
	allocator := experimental.MemoryAllocatorFunc(func(_, _ uint64) experimental.LinearMemory { return &m.memory })
	m.module, err = p.runtime.InstantiateModule(experimental.WithMemoryAllocator(m.ctx, allocator), p.module, config)
	if err != nil {
		m.memory.Free()
		return nil, err
	}

	if err := m.boot(); err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

func (m *machine) boot() error {
	for _, name := range []string{"_initialize", bootFunction} {
		if f := m.call(m.module.ExportedFunction(name), bootFuel); f != nil {
			return fmt.Errorf("%w: %s", errNotGuest, strings.Join(f.Notes, "\n"))
		}
	}
	if m.hello.Version != abi.Version {
		return errors.New("it and the simulator use different versions of package guest")
	}
	m.stepFn = m.module.ExportedFunction(stepFunction)
	m.bootOutput = strings.Join(m.log.Take(), "\n")
	return m.memory.save()
}

// reset prepares the machine to run a new process.
func (m *machine) reset(s *adapter.Setup) error {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], s.Seed)
	m.random.Seed(key)
	m.now, m.skew = 0, 0
	m.transportFault = s.MaybeInject
	m.scheduler = newScheduler(s.Source, s.Preempter)
	m.log = clientlog.Log{}
	m.log.Add(m.bootOutput)
	return m.memory.restore()
}

// step passes a message to the guest and runs it until it is idle. It appends to m.effects.
func (m *machine) step(message []byte) error {
	m.message = message
	m.err = nil
	m.findings = nil
	m.scheduler.switches = 0
	m.setCountdown(m.scheduler.distance())
	defer m.setCountdown(adapter.Distance{}) // disable preemption during any later stack dump
	if f := m.call(m.stepFn, stepFuel, uint64(len(message))); f != nil && m.err == nil {
		return f
	}
	return m.err
}

// call invokes a guest function and logs its output. It returns a failure if the guest crashes or hangs.
func (m *machine) call(fn api.Function, fuel uint32, args ...uint64) *trace.Failure {
	binary.LittleEndian.PutUint32(m.memory.data[fuelAddress:], fuel)
	err := fn.CallWithStack(m.ctx, args)
	output := m.output.take()
	if err == nil {
		m.log.Add(output)
		return nil
	}

	m.crashed = true
	if binary.LittleEndian.Uint32(m.memory.data[fuelAddress:]) == 0 || errors.Is(err, errBusy) {
		return m.hangFailure(err, output)
	}
	return m.crashFailure(err, output)
}

func (m *machine) close() error { return m.module.Close(m.ctx) }
