package wasm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// The host cannot preempt a guest. An endless loop would block the host's garbage collector, and with that any
// watchdog. The code of a guest is therefore rewritten to count its jumps, and to trap when it runs out of fuel.
const (
	fuelAddress = 32      // of a uint32 in the guest's memory; Go leaves the first 4 KiB unused
	stepFuel    = 1 << 26 // about a second of computation
	bootFuel    = 1 << 31
)

// burnFuel is the WebAssembly code that is inserted.
var burnFuel = []byte{
	0x41, fuelAddress, // i32.const
	0x41, fuelAddress, 0x28, 2, 0, // i32.const, i32.load
	0x41, 1, 0x6b, // i32.const, i32.sub
	0x36, 2, 0, // i32.store
	0x41, fuelAddress, 0x28, 2, 0, // i32.const, i32.load
	0x45, 0x04, 0x40, 0x00, 0x0b, // i32.eqz, if, unreachable, end
}

// The Go compiler implements all jumps of a function with one loop, which opens in its prologue.
var (
	loadStackPointer = []byte{0x23, 0, 0x21, 1} // global.get, local.set
	openBlock        = []byte{0x02, 0x40}
	openLoop         = []byte{0x03, 0x40}
)

var errMalformed = errors.New("not a WebAssembly module")

// meter returns a copy of module whose functions burn fuel.
func meter(module []byte) ([]byte, error) {
	const header, codeSection = "\x00asm\x01\x00\x00\x00", 10
	rest, ok := bytes.CutPrefix(module, []byte(header))
	out := []byte(header)
	for ok && len(rest) > 0 {
		id := rest[0]
		var section []byte
		section, rest, ok = cutSized(rest[1:])
		if ok && id == codeSection {
			section, ok = meterSection(section)
		}
		out = appendSized(append(out, id), section)
	}
	if !ok {
		return nil, errMalformed
	}
	return out, nil
}

func meterSection(section []byte) ([]byte, bool) {
	count, rest, ok := cutNumber(section)
	out := binary.AppendUvarint(nil, count)
	for ok && len(rest) > 0 {
		var body []byte
		body, rest, ok = cutSized(rest)
		out = appendSized(out, meterFunction(body))
	}
	return out, ok
}

func meterFunction(body []byte) []byte {
	groups, code, ok := cutNumber(body)
	for i := uint64(0); ok && i < 2*groups; i++ { // each group of local variables has a count and a type
		_, code, ok = cutNumber(code)
	}

	code = bytes.TrimPrefix(code, loadStackPointer)
	code = bytes.TrimPrefix(code, openBlock)
	code, jumps := bytes.CutPrefix(code, openLoop)
	if !jumps {
		return body
	}
	return slices.Concat(body[:len(body)-len(code)], burnFuel, code)
}

// cutNumber splits data after an unsigned LEB128 number.
func cutNumber(data []byte) (n uint64, rest []byte, ok bool) {
	n, size := binary.Uvarint(data)
	if size <= 0 {
		return 0, nil, false
	}
	return n, data[size:], true
}

// cutSized splits data after an item that starts with its size.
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
