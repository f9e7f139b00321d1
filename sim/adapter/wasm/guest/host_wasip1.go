package guest

import (
	"os"
	"slices"
	"sync"
	"syscall"
	"unsafe"

	"ticketing/sim/adapter/wasm/internal/abi"
)

// The functions that the host provides. Package wasm documents them.

//go:wasmimport ticketing receive
func hostReceive(buf *byte)

//go:wasmimport ticketing send
func hostSend(kind uint32, data *byte, size uint32)

//go:wasmimport ticketing pause
func hostPause() int64

//go:wasmimport ticketing choose
func hostChoose(name string, n int32) int32

//go:wasmimport ticketing strikes
func hostStrikes(fault string, conn uint64) bool

//go:wasmimport ticketing timer_set
func hostTimerSet() bool

var (
	stepBegins = make(chan uint32) // carries the size of the host's message
	stepEnds   = make(chan struct{})
	message    = make([]byte, 0, 4<<10)
)

//go:linkname mainMain main.main
func mainMain()

// boot runs the program until it waits for its first message. The runtime does not call the main function of a module
// that is built as a library.
//
//go:wasmexport ticketing_boot
func boot() {
	go func() {
		mainMain()
		os.Exit(0)
	}()
	<-stepEnds
}

// step has the program handle a message of the given size. The work happens on other goroutines, because the stack of
// this one must never move: the stack pointer is not part of the snapshot.
//
//go:wasmexport ticketing_step
func step(size uint32) {
	stepBegins <- size
	<-stepEnds
}

// receive ends the current step, and returns the message that begins the next. It is valid during that step.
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

// awaitIdle blocks until all other goroutines do, and reports whether a timer is set.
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

// seedRuntime reseeds the generators behind select, map order and math/rand. Without that, all processes would draw the
// same numbers, since they start from one snapshot. The runtime accepts no seed, but can derive a thread's generators
// from the next values of a global one. Each digit of seed determines how many values are skipped before that.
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
