package wasm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// To catch infinite loops, a guest's code is instrumented to consume one unit of "fuel" per jump and to trap when the
// fuel runs out.
//
// A watchdog goroutine would not work, because the host cannot interrupt guest code. The host's next garbage collection
// would stop the watchdog and then wait forever for the looping guest.
const (
	fuelAddress = 32      // address of the uint32 fuel counter in guest memory; Go leaves the first 4 KiB unused
	stepFuel    = 1 << 26 // about a second of computation
	bootFuel    = 1 << 31
)

// burnFuel is WebAssembly code that decrements the fuel counter and traps if it reaches zero.
var burnFuel = []byte{
	0x41, fuelAddress, // i32.const
	0x41, fuelAddress, 0x28, 2, 0, // i32.const, i32.load
	0x41, 1, 0x6b, // i32.const, i32.sub
	0x36, 2, 0, // i32.store
	0x41, fuelAddress, 0x28, 2, 0, // i32.const, i32.load
	0x45, 0x04, 0x40, 0x00, 0x0b, // i32.eqz, if, unreachable, end
}

// The Go compiler routes all of a function's jumps through a single loop. These prologue instructions lead up to it.
var (
	loadStackPointer = []byte{0x23, 0, 0x21, 1} // global.get, local.set
	openBlock        = []byte{0x02, 0x40}
	openLoop         = []byte{0x03, 0x40}
)

var (
	errMalformed = errors.New("not a WebAssembly module")
	errUnmetered = errors.New("no function in the module begins as Go 1.27 compiles it, " +
		"so an endless loop could not be stopped; build it with that release")
)

const moduleHeader = "\x00asm\x01\x00\x00\x00"

// A section is a part of a WebAssembly module.
type section struct {
	id   byte
	data []byte
}

func cutSections(module []byte) (sections []section, ok bool) {
	rest, ok := bytes.CutPrefix(module, []byte(moduleHeader))
	for ok && len(rest) > 0 {
		s := section{id: rest[0]}
		s.data, rest, ok = cutSized(rest[1:])
		sections = append(sections, s)
	}
	return sections, ok
}

// instrument returns a copy of module with fuel metering added. If points is not nil, it also inserts preemption
// points. It refuses a module in which it finds nothing to meter, because a later compiler may emit other prologues.
func instrument(module []byte, points *pointInserter) ([]byte, error) {
	const codeSection = 10
	sections, ok := cutSections(module)
	out := []byte(moduleHeader)
	for _, s := range sections {
		if ok && s.id == codeSection {
			s.data, ok = instrumentFunctions(s.data, points)
		}
		out = appendSized(append(out, s.id), s.data)
	}
	if !ok {
		return nil, errMalformed
	}
	if bytes.Count(out, burnFuel) == bytes.Count(module, burnFuel) {
		return nil, errUnmetered
	}
	return out, nil
}

func instrumentFunctions(section []byte, points *pointInserter) ([]byte, bool) {
	count, rest, ok := cutNumber(section)
	out := binary.AppendUvarint(nil, count)
	for n := uint64(0); ok && len(rest) > 0; n++ {
		var body []byte
		body, rest, ok = cutSized(rest)
		locals, code := cutLocals(body)
		code = meter(code)
		if points != nil {
			code = points.insert(n, code)
		}
		out = appendSized(out, slices.Concat(locals, code))
	}
	return out, ok
}

// cutLocals splits a function body into its local variable declarations and its code.
func cutLocals(body []byte) (locals, code []byte) {
	groups, code, ok := cutNumber(body)
	for i := uint64(0); ok && i < 2*groups; i++ { // each group of local variables has a count and a type
		_, code, ok = cutNumber(code)
	}
	return body[:len(body)-len(code)], code
}

// meter returns a function's code with fuel metering added.
func meter(code []byte) []byte {
	rest := bytes.TrimPrefix(code, loadStackPointer)
	rest = bytes.TrimPrefix(rest, openBlock)
	rest, jumps := bytes.CutPrefix(rest, openLoop)
	if !jumps {
		return code
	}
	return slices.Concat(code[:len(code)-len(rest)], burnFuel, rest)
}

// cutNumber decodes an unsigned LEB128 number from the start of data and returns it with the remaining bytes.
func cutNumber(data []byte) (n uint64, rest []byte, ok bool) {
	n, size := binary.Uvarint(data)
	if size <= 0 {
		return 0, nil, false
	}
	return n, data[size:], true
}

// cutSized decodes a length-prefixed item from the start of data and returns it with the remaining bytes.
func cutSized(data []byte) (item, rest []byte, ok bool) {
	size, rest, ok := cutNumber(data)
	if !ok || size > uint64(len(rest)) {
		return nil, nil, false
	}
	return rest[:size], rest[size:], true
}

func appendSized(dst, item []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(item))), item...)
}
