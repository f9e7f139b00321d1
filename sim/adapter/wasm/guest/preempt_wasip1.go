package guest

import (
	"path"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// preemptionHook is an assembly wrapper around preempt. The host inserts calls to it into the compiled code; see
// package wasm.
func preemptionHook()

var (
	preemptible *Env  // the process's environment; nil until preemption is enabled
	linked      []any // keeps the linker from dropping functions that are called only by inserted code
	thisPackage = reflect.TypeFor[Env]().PkgPath() + "."
)

// allowPreemption enables preemption points.
func allowPreemption(e *Env) { preemptible, linked = e, []any{preemptionHook, hostPasses} }

// preempt suspends the calling goroutine for a duration chosen by the host, if it is safe to do so.
//
// It takes and returns the closure pointer of the interrupted call. Passing the pointer through Go code keeps the
// closure alive and lets the runtime update the pointer if the stack moves.
func preempt(closure unsafe.Pointer) unsafe.Pointer {
	const skipped = 3 // runtime.Callers, this function and the hook
	var buf [64]uintptr
	stack := buf[:runtime.Callers(skipped, buf[:])]
	if preemptible == nil || !runtimeCanPreemptM(runtimeGetm()) || interruptsLibrary(stack) {
		return closure
	}

	pause := time.Duration(hostPreempt(describe(stack)))
	preemptible.pause(pause)
	if pause > 0 {
		preemptible.resumed = time.Now()
	}
	return closure
}

// interruptsLibrary reports whether stack shows a call into this package that is still in progress. For example, Dial
// may be calling a method on a client-defined context. Preemption is unsafe there because this package uses no locks.
func interruptsLibrary(stack []uintptr) bool {
	for _, pc := range stack {
		name, ours := strings.CutPrefix(runtime.FuncForPC(pc-1).Name(), thisPackage)
		if ours && !strings.HasPrefix(name, "(*process).") { // process methods are at the base of every client call
			return true
		}
	}
	return false
}

// channelOperations maps the runtime's channel functions to the source-level operations they implement.
var channelOperations = map[string]string{
	"runtime.chansend1": "a send", "runtime.chanrecv1": "a receive", "runtime.chanrecv2": "a receive",
	"runtime.selectgo": "a select", "runtime.selectnbsend": "a select", "runtime.selectnbrecv": "a select",
	"runtime.closechan": "a close",
}

// describe names the function that is about to run and its caller, as in "sync.(*Mutex).Lock in a.f (a.go:12)".
func describe(stack []uintptr) string {
	frames := runtime.CallersFrames(stack)
	callee, _ := frames.Next()
	text, ok := channelOperations[callee.Function]
	if !ok {
		text = shortName(callee.Function)
	}

	caller, _ := frames.Next()
	if caller.Function == "runtime.goexit" || strings.HasPrefix(caller.Function, thisPackage) {
		return text
	}
	line := path.Base(caller.File) + ":" + strconv.Itoa(caller.Line)
	return text + " in " + shortName(caller.Function) + " (" + line + ")"
}

// shortName strips the import path's directories from a qualified function name.
func shortName(function string) string { return function[strings.LastIndex(function, "/")+1:] }

//go:wasmimport ticketing passes
func hostPasses(function, stackPointer uint32) bool

//go:wasmimport ticketing preempt
func hostPreempt(where string) int64

//go:linkname runtimeCanPreemptM runtime.canPreemptM
func runtimeCanPreemptM(m uintptr) bool
