package reference

import (
	"bytes"
	"strconv"
)

// FrameMax is the maximum length of a frame in bytes, including its newline.
const FrameMax = 1024

// An Op is the type of a frame. A letter that is used in both directions has two Ops. The values equal those of
// wire.Op.
type Op uint8

// The frame types. A client sends OpHello, OpAcquire and OpRelease, and a server sends those after them.
const (
	OpNone Op = iota
	OpHello
	OpAcquire
	OpRelease
	OpGranted
	OpTimedOut
	OpBusy
	OpReleased
	OpNotFound
	OpMoved
	OpNotice
	OpError
)

// A shape is the grammar of a frame: its Op, and one letter for each field in order.
//
//	k o  key, owner: at most 200 bytes
//	a    address: at most 255 bytes
//	s    credential: at most 800 bytes
//	1    version
//	t    token
//	w l  wait, lease
//	c    error code; free text may follow
type shape struct {
	op     Op
	fields string
}

// requests and replies are the frames of either direction, by their first letter.
var (
	requests = ['Z' + 1]shape{'H': {OpHello, "1s"}, 'A': {OpAcquire, "kowl"}, 'R': {OpRelease, "kt"}}
	replies  = ['Z' + 1]shape{
		'A': {OpGranted, "kotl"}, 'T': {OpTimedOut, "ko"}, 'B': {OpBusy, "ko"},
		'R': {OpReleased, "kt"}, 'N': {OpNotFound, "kt"},
		'M': {OpMoved, "a"}, 'L': {OpNotice, "a"}, 'E': {OpError, "c"},
	}
)

// A Frame is a parsed frame. Its slices alias the input, and fields that its Op lacks are zero. The parser is
// independent of package wire, so that a bug in either shows as a divergence.
type Frame struct {
	Op     Op
	Key    []byte
	Owner  []byte
	Word   []byte // an address, a credential or an error code
	Token  uint64
	Wait   uint32 // milliseconds
	Lease  uint32 // milliseconds
	Length int    // length of the line with its newline; 0 if the line is incomplete
}

// ReadRequest parses the client's frame at the start of buf. It reports false if the line is malformed or too long. If
// the line is incomplete, it reports true and leaves f.Length zero.
func (f *Frame) ReadRequest(buf []byte) bool { return f.read(buf, &requests) }

// ReadReply is like [Frame.ReadRequest] for a server's frame.
func (f *Frame) ReadReply(buf []byte) bool { return f.read(buf, &replies) }

func (f *Frame) read(buf []byte, shapes *['Z' + 1]shape) bool {
	*f = Frame{}
	end := bytes.IndexByte(buf, '\n')
	switch {
	case end >= FrameMax || end < 0 && len(buf) >= FrameMax:
		return false
	case end < 0:
		return true
	case end == 0 || buf[0] < 'A' || buf[0] > 'Z':
		return false
	}

	f.Length = end + 1
	s := &shapes[buf[0]]
	f.Op = s.op
	rest := buf[1:end]
	for i := range len(s.fields) {
		if len(rest) == 0 || rest[0] != ' ' {
			return false
		}

		size := 1
		for size < len(rest) && rest[size]-'!' <= '~'-'!' { // '!' to '~'; lower bytes wrap around
			size++
		}
		field := rest[1:size]
		rest = rest[size:]
		if len(field) == 0 || !f.setField(s.fields[i], field) {
			return false
		}
	}

	if f.Op == OpError && len(rest) > 0 {
		return len(rest) > 1 && rest[0] == ' ' && !bytes.ContainsFunc(rest, unprintable)
	}
	return f.Op != OpNone && len(rest) == 0
}

// setField stores a field of the given kind (see shape), and reports whether it is valid.
func (f *Frame) setField(kind byte, field []byte) (ok bool) {
	switch kind {
	case 'k':
		f.Key, ok = field, len(field) <= 200
	case 'o':
		f.Owner, ok = field, len(field) <= 200
	case 'a':
		f.Word, ok = field, len(field) <= 255
	case 's':
		f.Word, ok = field, len(field) <= 800
	case 'c':
		f.Word, ok = field, true
	case '1':
		ok = string(field) == "1"
	case 't':
		f.Token, ok = decimal[uint64](field, 1, 1<<64-1)
	case 'w':
		f.Wait, ok = decimal[uint32](field, 0, 1<<31-1)
	case 'l':
		f.Lease, ok = decimal[uint32](field, 1, 1<<31-1)
	}
	return ok
}

// decimal parses a number, and reports whether it lies in [low, high] and has no leading zero.
func decimal[N uint32 | uint64](digits []byte, low, high N) (N, bool) {
	v, err := strconv.ParseUint(string(digits), 10, 64)
	inRange := err == nil && v >= uint64(low) && v <= uint64(high)
	return N(v), inRange && (digits[0] != '0' || len(digits) == 1)
}

func unprintable(r rune) bool { return r < ' ' || r > '~' }

// appendFrame appends a frame. Each field is a string, a []byte or a uint64.
func appendFrame(dst []byte, fields ...any) []byte {
	for i, field := range fields {
		if i > 0 {
			dst = append(dst, ' ')
		}
		switch field := field.(type) {
		case string:
			dst = append(dst, field...)
		case []byte:
			dst = append(dst, field...)
		case uint64:
			dst = strconv.AppendUint(dst, field, 10)
		}
	}
	return append(dst, '\n')
}
