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

// preemptionHook calls preempt. The host inserts the calls of it into the compiled code; see package wasm.
func preemptionHook()

var (
	preemptible *Env  // the environment of the process
	linked      []any // keeps the linker from dropping the functions that only the inserted code calls
	thisPackage = reflect.TypeFor[Env]().PkgPath() + "."
)

// allowPreemption lets preemption points strike from now on.
func allowPreemption(e *Env) { preemptible, linked = e, []any{preemptionHook, hostPasses} }

// preempt suspends the calling goroutine for as long as the host says, if that is safe. It returns its argument.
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

// interruptsLibrary reports whether the stack is in the middle of an operation of this package, whose state has no
// locks. For example, Dial calls the methods of a context, which may be the client's, before it waits.
func interruptsLibrary(stack []uintptr) bool {
	for _, pc := range stack {
		name, ours := strings.CutPrefix(runtime.FuncForPC(pc-1).Name(), thisPackage)
		if ours && !strings.HasPrefix(name, "(*process).") { // Every call of the client starts in one of those methods.
			return true
		}
	}
	return false
}

// channelOperations has what the source says for the functions of the runtime that implement channels.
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

// shortName leaves out the directories of a function's package.
func shortName(function string) string { return function[strings.LastIndex(function, "/")+1:] }

//go:wasmimport ticketing passes
func hostPasses(function, stackPointer uint32) bool

//go:wasmimport ticketing preempt
func hostPreempt(where string) int64

//go:linkname runtimeCanPreemptM runtime.canPreemptM
func runtimeCanPreemptM(m uintptr) bool
