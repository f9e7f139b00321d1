package guest

import (
	"os"
	"slices"
	"sync"
	"syscall"
	"unsafe"

	"ticketing/sim/adapter/wasm/internal/abi"
)

// Functions provided by the host. They are documented in package wasm.

//go:wasmimport ticketing receive
func hostReceive(buf *byte)

//go:wasmimport ticketing send
func hostSend(kind uint32, data *byte, size uint32)

//go:wasmimport ticketing pause
func hostPause() int64

//go:wasmimport ticketing choose
func hostChoose(name string, n int32) int32

//go:wasmimport ticketing inject
func hostMaybeInject(fault string, conn uint64) (pause int64)

//go:wasmimport ticketing timer_set
func hostTimerSet() bool

var (
	stepBegins = make(chan uint32) // carries the size of the host's message
	stepEnds   = make(chan struct{})
	message    = make([]byte, 0, 4<<10)
)

//go:linkname mainMain main.main
func mainMain()

// boot runs the program until it blocks waiting for its first message. It calls main explicitly, because the runtime
// does not do so in a module built as a library.
//
//go:wasmexport ticketing_boot
func boot() {
	go func() {
		mainMain()
		os.Exit(0)
	}()
	<-stepEnds
}

// step tells the program that a message of the given size is ready, and waits until the program has handled it.
//
// This goroutine's stack must never move, because restoring the memory snapshot does not restore the stack pointer.
// Growing the stack would move it, so we do the work on other goroutines.
//
//go:wasmexport ticketing_step
func step(size uint32) {
	stepBegins <- size
	<-stepEnds
}

// receive ends the current step and waits for the next message. The result is valid until the next call to receive.
func receive() []byte {
	stepEnds <- struct{}{}
	size := int(<-stepBegins)
	message = slices.Grow(message[:0], size)[:size]
	hostReceive(unsafe.SliceData(message))
	return message
}

func send(kind abi.Kind, data []byte) {
	hostSend(uint32(kind), unsafe.SliceData(data), uint32(len(data)))
}

// idleSignal returns standard input, which the host reports as readable exactly when the runtime would sleep.
var idleSignal = sync.OnceValue(func() syscall.RawConn {
	raw, err := os.Stdin.SyscallConn()
	if err != nil {
		panic(err)
	}
	return raw
})

// awaitIdle waits until all other goroutines are blocked and reports whether a timer is pending.
func awaitIdle() (timerSet bool) {
	calls := 0
	err := idleSignal().Read(func(uintptr) bool {
		calls++
		return calls > 1
	})
	if err != nil {
		panic(err)
	}
	return hostTimerSet()
}

// seedRuntime reseeds the random number generators behind select, map iteration and math/rand. Otherwise all processes
// would generate the same numbers, because they start from the same snapshot.
//
// The runtime has no way to set a seed, so we advance its global generator instead. For each hex digit d of the seed,
// we discard d values and make the generator reseed itself. Finally, we reinitialize the current thread's generators
// from the global one.
func seedRuntime(seed uint64) {
	for range 16 {
		for range seed % 16 {
			runtimeBootstrapRand()
		}
		runtimeBootstrapRandReseed()
		seed /= 16
	}
	runtimeMrandinit(runtimeGetm())
}

//go:linkname runtimeBootstrapRand runtime.bootstrapRand
func runtimeBootstrapRand() uint64

//go:linkname runtimeBootstrapRandReseed runtime.bootstrapRandReseed
func runtimeBootstrapRandReseed()

//go:linkname runtimeMrandinit runtime.mrandinit
func runtimeMrandinit(m uintptr)

//go:linkname runtimeGetm runtime.getm
func runtimeGetm() uintptr
