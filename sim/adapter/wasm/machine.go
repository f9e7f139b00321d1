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

// runtimeEnv configures the guest's runtime. Most runs end before their garbage matters. Stacks must not shrink,
// because that moves them, and the stack pointer is not part of the snapshot.
var runtimeEnv = []string{"GOGC=off", "GOMEMLIMIT=96MiB", "GODEBUG=gcshrinkstackoff=1"}

// A machine is an instance of a program. It runs one client process after another.
type machine struct {
	ctx        context.Context // leads imported functions to the machine
	module     api.Module
	stepFn     api.Function
	memory     memory
	points     *pointInserter // knows the places of the preemption points
	hello      abi.Hello
	bootOutput string // what the guest printed before the snapshot; the log of every process starts with it
	crashed    bool   // a call did not return normally, so the instance cannot be used again

	// The state of the process.
	now       trace.Time // time since its start
	skew      trace.Time // the sum of the jumps of its wall clock
	sleep     trace.Time // from now to its next timer, or trace.Never
	random    rand.ChaCha8
	scheduler scheduler
	log       clientlog.Log
	findings  []*trace.Failure // reported by the guest in the latest step

	transportFault func(fault.Fault, trace.ConnID) bool // see adapter.Setup.Strikes

	// The state of the step.
	countsSync bool // which of the two countdowns runs
	message    []byte
	effects    []adapter.Effect
	output     console
	stacks     string // the dump that the guest sent, if any
	err        error  // the first that the guest reported
}

type machineKey struct{}

// newMachine runs p until it calls guest.Main, and takes the snapshot.
func newMachine(p *program) (*machine, error) {
	region, err := newRegion()
	if err != nil {
		return nil, fmt.Errorf("allocate the memory of a guest: %w", err)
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
		return errors.New("it uses another version of package guest than the simulator")
	}
	m.stepFn = m.module.ExportedFunction(stepFunction)
	m.bootOutput = strings.Join(m.log.Take(), "\n")
	return m.memory.save()
}

// reset prepares for a new process.
func (m *machine) reset(s *adapter.Setup) error {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], s.Seed)
	m.random.Seed(key)
	m.now, m.skew = 0, 0
	m.transportFault = s.Strikes
	m.scheduler = newScheduler(s.Source, s.Preempter)
	m.log = clientlog.Log{}
	m.log.Add(m.bootOutput)
	return m.memory.restore()
}

// step passes a message to the guest and runs it until it is idle. It appends to m.effects.
func (m *machine) step(message []byte) error {
	m.message = message
	m.err = nil
	m.stacks = ""
	m.findings = nil
	m.scheduler.switches = 0
	m.setCountdown(m.scheduler.distance())
	defer m.setCountdown(adapter.Distance{}) // A request for the stacks is no part of the run.
	if f := m.call(m.stepFn, stepFuel, uint64(len(message))); f != nil && m.err == nil {
		return f
	}
	return m.err
}

// call calls a function of the guest, and returns nil unless that crashes. It logs what the guest prints.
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
