package wasm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	wasi "github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/wasm/internal/abi"
)

const (
	// epoch is the initial value of a guest's clocks, a Unix time in 2027.
	epoch = 500_000 * time.Hour
	// effectsMax is the maximum number of effects per step.
	effectsMax = 1 << 14
)

// A hostFunc is a host function that a guest can import. If results is empty, the value returned by call is ignored.
type hostFunc struct {
	name            string
	params, results types
	call            func(m *machine, args []uint64) uint64
}

type types = []api.ValueType

const i32, i64 = api.ValueTypeI32, api.ValueTypeI64

// guestImports lists the host functions used by package guest.
var guestImports = []hostFunc{
	{"receive", types{i32}, nil, (*machine).receive},
	{"send", types{i32, i32, i32}, nil, (*machine).send},
	{"pause", nil, types{i64}, (*machine).pause},
	{passesImport, types{i32, i32}, types{i32}, (*machine).passes},
	{"preempt", types{i32, i32}, types{i64}, (*machine).preempt},
	{"choose", types{i32, i32, i32}, types{i32}, (*machine).choose},
	{"inject", types{i32, i32, i64}, types{i64}, (*machine).maybeInject},
	{"timer_set", nil, types{i32}, (*machine).timerSet},
}

// wasiImports lists the WASI preview 1 functions the host overrides. See the WASI specification for their arguments.
// They return 0 on success.
var wasiImports = []hostFunc{
	{"clock_time_get", types{i32, i64, i32}, types{i32}, (*machine).clockTimeGet},
	{"fd_fdstat_get", types{i32, i32}, types{i32}, (*machine).fdstatGet},
	{"poll_oneoff", types{i32, i32, i32, i32}, types{i32}, (*machine).pollOneoff},
	{"proc_exit", types{i32}, nil, func(_ *machine, args []uint64) uint64 { panic(exitStatus(args[0])) }},
	// Ignore closes, because restoring the snapshot would not reopen the descriptor.
	{"fd_close", types{i32}, types{i32}, func(*machine, []uint64) uint64 { return 0 }},
}

func defineImports(ctx context.Context, r wazero.Runtime) error {
	system := r.NewHostModuleBuilder(wasi.ModuleName)
	wasi.NewFunctionExporter().ExportFunctions(system)
	return errors.Join(define(ctx, system, wasiImports), define(ctx, r.NewHostModuleBuilder("ticketing"), guestImports))
}

func define(ctx context.Context, module wazero.HostModuleBuilder, functions []hostFunc) error {
	for _, f := range functions {
		call := api.GoFunc(func(ctx context.Context, stack []uint64) {
			stack[0] = f.call(ctx.Value(machineKey{}).(*machine), stack)
		})
		module.NewFunctionBuilder().WithGoFunction(call, f.params, f.results).Export(f.name)
	}
	_, err := module.Instantiate(ctx)
	return err
}

// at returns size bytes of guest memory starting at address. Both arguments are WebAssembly i32 values.
func (m *machine) at(address, size uint64) []byte {
	return m.memory.data[uint32(address):][:uint32(size)]
}

// receive(address) copies the current step's message into guest memory.
func (m *machine) receive(args []uint64) uint64 {
	copy(m.at(args[0], uint64(len(m.message))), m.message)
	return 0
}

// send(kind, address, size) handles a message from the guest.
func (m *machine) send(args []uint64) uint64 {
	if m.err == nil {
		m.err = m.handle(abi.Kind(args[0]), m.at(args[1], args[2]))
	}
	return 0
}

func (m *machine) handle(kind abi.Kind, data []byte) error {
	switch kind {
	case abi.KindHello:
		return json.Unmarshal(data, &m.hello)
	case abi.KindEffect:
		if len(m.effects) == effectsMax {
			panic(errBusy)
		}
		m.effects = append(m.effects, abi.ParseEffect(bytes.Clone(data)))
		return nil
	case abi.KindFinding:
		if len(m.findings) == effectsMax {
			panic(errBusy)
		}
		f := new(trace.Failure)
		m.findings = append(m.findings, f)
		err := json.Unmarshal(data, f)
		// The guest chooses the name freely, but it becomes part of a known list's entry and of a file name.
		f.Property = cmp.Or(trace.Slug(f.Property), "own-check")
		return err
	case abi.KindFailure:
		f := new(trace.Failure)
		if err := json.Unmarshal(data, f); err != nil {
			return err
		}
		m.log.Add(m.output.take())
		return m.withLog(f)
	case abi.KindStacks:
		m.stacks = string(data)
		return nil
	}
	return fmt.Errorf("the client failed to start: %s", data)
}

// pause() returns how long guest.Env.Yield should pause; see [scheduler.pause].
func (m *machine) pause([]uint64) uint64 { return uint64(m.scheduler.pause(m.now)) }

// passes(function, stackPointer) returns 1 if the goroutine should skip the current preemption point. The guest calls
// it when the preemption countdown reaches zero. The first argument is the index of the function about to run. A
// skipped point executes no Go code in the guest, so it does not affect the run.
func (m *machine) passes(args []uint64) uint64 {
	returnAddress := binary.LittleEndian.Uint64(m.at(args[1], 8))
	if !m.scheduler.preempter.Passes(m.points.pointAt(uint64(uint32(args[0])), returnAddress)) {
		return 0
	}
	m.setCountdown(adapter.Distance{Points: 1, Sync: m.countsSync})
	return 1
}

// preempt(address, size) records a preemption and returns how long the goroutine should pause; see [scheduler.pause]
// for the encoding. The arguments refer to a string in guest memory that describes the preemption point.
func (m *machine) preempt(args []uint64) uint64 {
	const descriptionMax = 200
	where := clientlog.Printable(string(m.at(args[0], uint64(min(uint32(args[1]), descriptionMax)))))
	pause := m.scheduler.preempt(m.now, where)
	m.setCountdown(m.scheduler.distance())
	return uint64(pause)
}

// setCountdown starts the preemption countdown selected by d.Sync and stops the other one.
func (m *machine) setCountdown(d adapter.Distance) {
	m.countsSync = d.Sync
	binary.LittleEndian.PutUint32(m.memory.data[countdownAddress(d.Sync):], uint32(d.Points))
	binary.LittleEndian.PutUint32(m.memory.data[countdownAddress(!d.Sync):], 0)
}

// choose(address, size, n) returns a random draw in [0, n). The first two arguments locate the draw's name.
func (m *machine) choose(args []uint64) uint64 {
	return uint64(m.scheduler.choose("guest."+string(m.at(args[0], args[1])), 0, int(int32(args[2]))))
}

// maybeInject(address, size, conn) decides whether to inject the named fault on conn now; see
// [adapter.Setup.MaybeInject]. It returns the fault's pause, which is usually 0, or -1 if the fault is not injected.
// Faults are identified by name because their numbers change whenever a fault is added.
func (m *machine) maybeInject(args []uint64) uint64 {
	f := fault.Named(string(m.at(args[0], args[1])))
	if m.transportFault != nil {
		if injected, pause := m.transportFault(f, trace.ConnID(args[2])); injected {
			return uint64(pause)
		}
	}
	return api.EncodeI64(-1)
}

// timerSet() returns 1 if the guest had a pending timer when it last became idle.
func (m *machine) timerSet([]uint64) uint64 {
	if m.sleep == trace.Never {
		return 0
	}
	return 1
}

func (m *machine) clockTimeGet(args []uint64) uint64 {
	const wallClock = 0
	reading := epoch + m.now
	if uint32(args[0]) == wallClock {
		reading += m.skew
	}
	binary.LittleEndian.PutUint64(m.at(args[2], 8), uint64(reading))
	return 0
}

// fdstatGet declares standard input non-blocking, so that the guest's runtime polls it.
func (m *machine) fdstatGet(args []uint64) uint64 {
	const size, characterDevice, flagsAt, nonBlocking = 24, 2, 2, 4
	stat := m.at(args[1], size)
	clear(stat)
	stat[0] = characterDevice
	if uint32(args[0]) == 0 {
		stat[flagsAt] = nonBlocking
	}
	return 0
}

// pollOneoff detects when the guest is idle. The runtime makes a blocking poll only when all goroutines are blocked.
// The poll's timeout tells us when the next timer is due. Instead of waiting, we report standard input as readable,
// which makes the guest end the step.
func (m *machine) pollOneoff(args []uint64) uint64 {
	const (
		subscriptionSize, tagAt, timeoutAt = 48, 8, 24
		eventSize, typeAt                  = 32, 10
		clock, read                        = 0, 1
	)

	var reader []byte // userdata field of the stdin subscription
	timeout := trace.Never
	for s := range slices.Chunk(m.at(args[0], args[2]*subscriptionSize), subscriptionSize) {
		switch s[tagAt] {
		case clock:
			timeout = trace.Time(binary.LittleEndian.Uint64(s[timeoutAt:]))
		case read:
			reader = s[:tagAt]
		}
	}

	var events uint32
	switch {
	case timeout == 0:
	case reader != nil:
		m.sleep = timeout
		event := m.at(args[1], eventSize)
		clear(event)
		copy(event, reader)
		event[typeAt] = read
		events = 1
	case m.stepFn == nil:
		panic(errors.New("the program slept during startup, when the clock is frozen"))
	}
	binary.LittleEndian.PutUint32(m.at(args[3], 4), events)
	return 0
}
