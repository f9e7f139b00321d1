package wasm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"ticketing/sim/adapter"
)

// This file instruments a guest's code to decrement a counter at each preemption point. When the counter reaches zero,
// the code asks the host whether to preempt and, if so, calls a hook in package guest. We insert points:
//
//   - on entry to the guest's own functions (those outside the standard library and the [unpreempted] packages)
//   - on entry to the methods of sync.Mutex and sync.RWMutex
//   - before other synchronization operations in the guest's own functions; see [synchronizes]
//
// Functions without a stack check get no points. These are nosplit functions and functions too small to need a frame.
//
// Every point lies between a call and the callee's first instruction. This is also where Go grows a stack that is too
// small, so the runtime can safely move and scan the stack there. The hook can therefore be ordinary Go code and may
// sleep.

// countdownAddress returns the address of a uint32 preemption counter in guest memory. There is one counter for
// synchronization points and one for all other points; see [adapter.Distance.Sync].
//
// Setting a counter to 0 effectively disables it. The next decrement wraps around to the maximum value, and no step is
// allowed to run long enough to count down from there.
func countdownAddress(sync bool) byte {
	if sync {
		return fuelAddress + 4
	}
	return fuelAddress + 8
}

// unpreempted lists the packages that are never preempted. Each entry also covers its subpackages. Preempting the
// simulator's packages would be unsafe, because they use no locks. Preempting the client's core and codec would be
// pointless, because they share no state between goroutines.
var unpreempted = []string{
	guestPackage, fullPackage, module + "/sim/adapter/wasm/internal", module + "/sim/engine/choice", module + "/model",
	module + "/client/demux", module + "/client/wire",
}

// inliningFlags returns go build flags that disable inlining in the guest's own packages, so that their functions and
// their calls to package sync can be instrumented. For each package, the last matching flag wins.
func inliningFlags() []string {
	flags := []string{"-gcflags=all=-l", "-gcflags=std="}
	for _, pkg := range unpreempted {
		flags = append(flags, "-gcflags="+pkg+"/...=")
	}
	return flags
}

// Patterns that match function names in the form returned by [mangle].
var (
	locks = regexp.MustCompile(`^sync\.__(RW)?Mutex_\.[A-Z]\w*$`)
	// minor matches synchronization operations that rarely expose a race. They count as ordinary function entries.
	minor = regexp.MustCompile(`^sync\..*\.(R?Unlock|Signal|Broadcast|Add|Done|Go|Get|Put)$`)
	// synchronizes matches channel operations and the methods in packages sync and sync/atomic. It excludes the
	// top-level functions in sync/atomic, because preempting them is unsafe. They are written in assembly and lack the
	// argument metadata that the runtime needs to move the stack.
	synchronizes = regexp.MustCompile(`^sync(_atomic)?\.__.*_\.[A-Z]\w*$|` +
		`^runtime\.(chansend1|chanrecv[12]|closechan|selectgo|selectnbsend|selectnbrecv)$`)
	// wrapper matches compiler-generated wrappers for go statements, defer statements and method values. Stack traces
	// omit these wrappers.
	wrapper = regexp.MustCompile(`\.(go|defer)wrap\d+$|_fm$`)

	unusual = regexp.MustCompile(`[^\w.]`)
)

// mangle returns the name of a Go symbol as the linker writes it to a WebAssembly module.
func mangle(symbol string) string { return unusual.ReplaceAllString(symbol, "_") }

// directCall is the instruction sequence that precedes the callee's index in a direct call. It stores the return
// address and passes 0 as the resume point, so the callee starts from the beginning.
var directCall = []byte{0x37, 3, 0, 0x41, 0, 0x10} // i64.store, i32.const, call

// The upper bits of a guest code address hold the function number assigned by the linker.
const (
	addressShift = 16
	firstAddress = 0x1000 // number of the first non-imported function
)

// passesImport names the host function that decides whether to skip a preemption point; see [machine.passes].
const passesImport = "passes"

// A pointInserter inserts preemption points into a module's functions. It uses WebAssembly function indexes, in which
// imported functions come first.
type pointInserter struct {
	names              map[uint64]string
	imports            uint64   // the number of imported functions
	included, excluded []string // name prefixes; the guest's own functions match one in included and none in excluded

	passes, hook                  uint64
	checksClosure, checksFunction []byte // the morestack calls made when a stack check fails
}

// newPointInserter returns an inserter for the given module, or nil if the module does not contain package guest.
func newPointInserter(code []byte) *pointInserter {
	p := new(pointInserter)
	p.names, p.imports = functionNames(code)
	for index, name := range p.names {
		switch name {
		case mangle(guestPackage + ".preemptionHook"):
			p.hook = index
		case "runtime.morestack":
			p.checksClosure = binary.AppendUvarint(slices.Clone(directCall), index)
		case "runtime.morestack_noctxt":
			p.checksFunction = binary.AppendUvarint(slices.Clone(directCall), index)
		}
	}
	info := buildInfo(code)
	var imported bool
	if p.passes, imported = importIndex(code, passesImport); !imported || p.hook == 0 || info == nil {
		return nil
	}

	if info.Path != fullPackage {
		p.included = []string{"main."}
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != "" {
			p.included = append(p.included, prefixes(m.Path)...)
		}
	}
	for _, pkg := range unpreempted {
		p.excluded = append(p.excluded, prefixes(pkg)...)
	}
	return p
}

// prefixes returns the function name prefixes for the package at path and its subpackages.
func prefixes(path string) []string {
	last := strings.LastIndex(path, "/") + 1
	symbol := path[:last] + strings.ReplaceAll(path[last:], ".", "%2e")
	return []string{mangle(symbol + "."), mangle(path + "/")}
}

// buildInfo returns the build information embedded in code by the go command, or nil if there is none.
func buildInfo(code []byte) *debug.BuildInfo {
	const start = "\x30\x77\xaf\x0c\x92\x74\x08\x02\x41\xe1\xc1\x07\xe6\xd6\x18\xe6"
	const end = "\xf9\x32\x43\x31\x86\x18\x20\x72\x00\x82\x42\x10\x41\x16\xd8\xf2"
	_, text, _ := bytes.Cut(code, []byte(start))
	text, _, found := bytes.Cut(text, []byte(end))
	if !found {
		return nil
	}
	info, _ := debug.ParseBuildInfo(string(text))
	return info
}

// functionNames returns the names of the functions defined in code, and the index of the first such function.
func functionNames(code []byte) (names map[uint64]string, first uint64) {
	const customSection, header = 0, "\x04name\x01" // section name, then the ID of the function names subsection
	names = map[uint64]string{}
	all, _ := cutSections(code)
	for _, s := range all {
		part, ok := bytes.CutPrefix(s.data, []byte(header))
		if s.id != customSection || !ok {
			continue
		}
		part, _, _ = cutSized(part)
		_, part, _ = cutNumber(part)
		first, _, _ = cutNumber(part)
		for len(part) > 0 {
			index, rest, _ := cutNumber(part)
			var name []byte
			name, part, _ = cutSized(rest)
			names[index] = string(name)
		}
	}
	return names, first
}

// importIndex returns the index of the function that code imports under the given name.
func importIndex(code []byte, name string) (index uint64, found bool) {
	const importSection = 2
	all, _ := cutSections(code)
	for _, s := range all {
		if s.id != importSection {
			continue
		}
		count, rest, ok := cutNumber(s.data)
		for ; ok && index < count; index++ {
			var field []byte
			_, rest, _ = cutSized(rest) // module name
			field, rest, _ = cutSized(rest)
			_, rest, _ = cutNumber(rest) // import kind; always a function in Go programs
			if _, rest, ok = cutNumber(rest); ok && string(field) == name {
				return index, true
			}
		}
	}
	return 0, false
}

// pointAt identifies a preemption point from the callee's function index and the call's return address.
func (p *pointInserter) pointAt(index, returnAddress uint64) adapter.PreemptionPoint {
	caller := returnAddress>>addressShift - firstAddress + p.imports
	return adapter.PreemptionPoint{Function: p.names[index], Caller: cmp.Or(p.names[caller], "unknown")}
}

// insert adds preemption points to code, the body of the module's nth defined function, and returns the result.
func (p *pointInserter) insert(n uint64, code []byte) []byte {
	index := p.imports + n
	name := p.names[index]
	starts := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	own := slices.ContainsFunc(p.included, starts) && !slices.ContainsFunc(p.excluded, starts)
	if !own && !locks.MatchString(name) {
		return code
	}
	isClosure := bytes.Contains(code, p.checksClosure)
	if !isClosure && !bytes.Contains(code, p.checksFunction) {
		return code
	}

	if own {
		code = p.insertAtCalls(code)
	}
	if wrapper.MatchString(name) {
		return code
	}
	// A compiled function's argument is its resume point, which is 0 on first entry.
	atEntry := []byte{0x20, 0, 0x45, 0x04, 0x40} // local.get, i32.eqz, if
	return slices.Concat(atEntry, p.point(index, isClosure), []byte{0x0b}, code)
}

// insertAtCalls adds a preemption point to each synchronizing call in code, just after the return address is pushed.
func (p *pointInserter) insertAtCalls(code []byte) (out []byte) {
	const pushLength = 3
	for {
		before, after, found := bytes.Cut(code, directCall)
		out = append(out, before...)
		if !found {
			return out
		}

		out = append(out, directCall[:pushLength]...)
		callee, _, _ := cutNumber(after)
		if name := p.names[callee]; synchronizes.MatchString(name) && !locks.MatchString(name) {
			out = append(out, p.point(callee, false)...)
		}
		out = append(out, directCall[pushLength:]...)
		code = after
	}
}

// point returns the code for a preemption point on entry to the given function. The code sets the preemption hook's
// return address so that the goroutine resumes at the start of the function.
func (p *pointInserter) point(index uint64, isClosure bool) []byte {
	const stackPointer, closurePointer = 0, 1 // global variables

	name := p.names[index]
	countdown := countdownAddress(synchronizes.MatchString(name) && !minor.MatchString(name))
	code := []byte{
		0x41, countdown, // i32.const
		0x41, countdown, 0x28, 2, 0, // i32.const, i32.load
		0x41, 1, 0x6b, // i32.const, i32.sub
		0x36, 2, 0, // i32.store
		0x41, countdown, 0x28, 2, 0, // i32.const, i32.load
		0x45, 0x04, 0x40, // i32.eqz, if
	}

	// Skip the rest if the host decides not to preempt here.
	code = appendSigned(append(code, 0x41), index) // i32.const
	code = append(code, 0x23, stackPointer, 0x10)  // global.get, call
	code = binary.AppendUvarint(code, p.passes)
	code = append(code, 0x0d, 0) // br_if

	if !isClosure { // clear the stale closure pointer so the garbage collector does not see it
		code = append(code, 0x42, 0, 0x24, closurePointer) // i64.const, global.set
	}
	code = append(code,
		0x23, stackPointer, 0x41, 8, 0x6b, 0x24, stackPointer, // global.get, i32.const, i32.sub, global.set
		0x23, stackPointer, 0x42, // global.get, i64.const
	)
	code = appendSigned(code, (firstAddress+index-p.imports)<<addressShift)
	code = binary.AppendUvarint(append(code, directCall...), p.hook)

	// If the hook returns 1, return 1 as well. This is how Go unwinds the WebAssembly stack to switch goroutines.
	return append(code, 0x04, 0x40, 0x41, 1, 0x0f, 0x0b, 0x0b) // if, i32.const, return, end, end
}

// appendSigned appends n as a signed LEB128 number.
func appendSigned(dst []byte, n uint64) []byte {
	for ; n >= 0x40; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}
