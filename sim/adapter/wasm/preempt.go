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

// The code of a guest is rewritten to count down at each preemption point. When the count reaches zero, it asks the
// host whether to pass the point, and otherwise calls a hook in package guest. The points are:
//
//   - the entry of each function of the guest's own packages, which are all but the standard library and [unpreempted];
//   - the entry of the methods of sync.Mutex and sync.RWMutex;
//   - the other synchronizing operations of the guest's own functions; see [synchronizes].
//
// A function that does not check its stack has no points. It is marked nosplit, or so small that it needs no frame.
//
// At every point, a function has been called and has not begun. The runtime can grow and scan a stack in that state,
// because a failed stack check leaves it in the same one. So the hook is ordinary Go code, and may sleep.

// countdownAddress returns the address of a uint32 in the guest's memory, which counts either the points that
// [adapter.Distance.Sync] describes or the others. At 0 it is stopped, because the fuel would run out before it wraps.
func countdownAddress(sync bool) byte {
	if sync {
		return fuelAddress + 4
	}
	return fuelAddress + 8
}

// module is the path of this module.
var module = strings.TrimSuffix(guestPackage, "/sim/adapter/wasm/guest")

// unpreempted lists the packages that are never preempted, each with those below it: the simulator's, whose state has
// no locks, and the client's core and codec, which share nothing between goroutines.
var unpreempted = []string{
	guestPackage, fullPackage, module + "/sim/adapter/wasm/internal", module + "/sim/engine/choice", module + "/model",
	module + "/client/demux", module + "/client/wire",
}

// inliningFlags returns the flags of go build that turn off inlining in the guest's own packages, so that their
// functions and their calls of package sync remain in the code. For each package, the last matching flag counts.
func inliningFlags() []string {
	flags := []string{"-gcflags=all=-l", "-gcflags=std="}
	for _, pkg := range unpreempted {
		flags = append(flags, "-gcflags="+pkg+"/...=")
	}
	return flags
}

// Patterns in the names of functions, as [mangle] returns them.
var (
	locks = regexp.MustCompile(`^sync\.__(RW)?Mutex_\.[A-Z]\w*$`)
	// minor matches the operations that seldom complete a race, and therefore count like the entries of functions.
	minor = regexp.MustCompile(`^sync\..*\.(R?Unlock|Signal|Broadcast|Add|Done|Go|Get|Put)$`)
	// synchronizes matches the methods of packages sync and sync/atomic, and the operations on channels. The functions
	// of sync/atomic are assembly code that does not declare its arguments, so a stack cannot be moved at their entry.
	synchronizes = regexp.MustCompile(`^sync(_atomic)?\.__.*_\.[A-Z]\w*$|` +
		`^runtime\.(chansend1|chanrecv[12]|closechan|selectgo|selectnbsend|selectnbrecv)$`)
	// wrapper matches what the compiler generates for go, defer and method values. Stack traces leave those out.
	wrapper = regexp.MustCompile(`\.(go|defer)wrap\d+$|_fm$`)

	unusual = regexp.MustCompile(`[^\w.]`)
)

// mangle returns the name of a Go symbol as the linker writes it to a WebAssembly module.
func mangle(symbol string) string { return unusual.ReplaceAllString(symbol, "_") }

// directCall is what precedes the index of the callee in a call: the end of pushing the return address, and the
// argument that makes the callee start at its entry.
var directCall = []byte{0x37, 3, 0, 0x41, 0, 0x10} // i64.store, i32.const, call

// An address in a guest's code has the linker's number for its function in the upper bits.
const (
	addressShift = 16
	firstAddress = 0x1000 // the number of the first function that is not imported
)

// passesImport is the name of the function with which a preemption point asks the host; see [machine.passes].
const passesImport = "passes"

// A pointInserter inserts the preemption points into the functions of one module. It numbers functions as calls do,
// with the imported ones first.
type pointInserter struct {
	names    map[uint64]string
	imports  uint64   // the number of imported functions
	own, not []string // a function is the guest's own if its name starts with one of own, and with none of not

	passes, hook                  uint64
	checksClosure, checksFunction []byte // the calls that a failed stack check makes
}

// newPointInserter returns nil unless code, a whole module, contains package guest.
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
		p.own = []string{"main."}
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != "" {
			p.own = append(p.own, prefixes(m.Path)...)
		}
	}
	for _, pkg := range unpreempted {
		p.not = append(p.not, prefixes(pkg)...)
	}
	return p
}

// prefixes returns how the names of functions start in the package with the given path, and in those below it.
func prefixes(path string) []string {
	last := strings.LastIndex(path, "/") + 1
	symbol := path[:last] + strings.ReplaceAll(path[last:], ".", "%2e")
	return []string{mangle(symbol + "."), mangle(path + "/")}
}

// buildInfo returns what the go command has recorded about the modules in code, or nil.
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

// functionNames returns the names of the functions that code defines, and the index of the first.
func functionNames(code []byte) (names map[uint64]string, first uint64) {
	const customSection, header = 0, "\x04name\x01" // the name of the section, and the ID of its part for functions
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
			_, rest, _ = cutSized(rest) // the name of the module
			field, rest, _ = cutSized(rest)
			_, rest, _ = cutNumber(rest) // the kind, which in a Go program is always a function
			if _, rest, ok = cutNumber(rest); ok && string(field) == name {
				return index, true
			}
		}
	}
	return 0, false
}

// place names the point before the function with the given index, in a call that will return to the given address.
func (p *pointInserter) place(index, returnAddress uint64) adapter.Place {
	caller := returnAddress>>addressShift - firstAddress + p.imports
	return adapter.Place{Function: p.names[index], Caller: cmp.Or(p.names[caller], "unknown")}
}

// insert returns the code of the nth function that the module defines, with its preemption points.
func (p *pointInserter) insert(n uint64, code []byte) []byte {
	index := p.imports + n
	name := p.names[index]
	starts := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	own := slices.ContainsFunc(p.own, starts) && !slices.ContainsFunc(p.not, starts)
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
	// The argument of a function says where to resume it, and is 0 at its entry.
	atEntry := []byte{0x20, 0, 0x45, 0x04, 0x40} // local.get, i32.eqz, if
	return slices.Concat(atEntry, p.point(index, isClosure), []byte{0x0b}, code)
}

// insertAtCalls returns code with a point in each synchronizing call, after the return address has been pushed.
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

// point returns the code of a preemption point before the function with the given index. It calls the hook as if the
// first instruction of that function did, so that a goroutine that has been switched out resumes there.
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

	// If the host says that the goroutine passes this point, skip the rest.
	code = appendSigned(append(code, 0x41), index) // i32.const
	code = append(code, 0x23, stackPointer, 0x10)  // global.get, call
	code = binary.AppendUvarint(code, p.passes)
	code = append(code, 0x0d, 0) // br_if

	if !isClosure { // The garbage collector must not see the pointer that an earlier call has left.
		code = append(code, 0x42, 0, 0x24, closurePointer) // i64.const, global.set
	}
	code = append(code,
		0x23, stackPointer, 0x41, 8, 0x6b, 0x24, stackPointer, // global.get, i32.const, i32.sub, global.set
		0x23, stackPointer, 0x42, // global.get, i64.const
	)
	code = appendSigned(code, (firstAddress+index-p.imports)<<addressShift)
	code = binary.AppendUvarint(append(code, directCall...), p.hook)

	// A function returns 1 to unwind the stack of WebAssembly, which is how Go switches goroutines.
	return append(code, 0x04, 0x40, 0x41, 1, 0x0f, 0x0b, 0x0b) // if, i32.const, return, end, end
}

// appendSigned appends n as a signed LEB128 number.
func appendSigned(dst []byte, n uint64) []byte {
	for ; n >= 0x40; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}
