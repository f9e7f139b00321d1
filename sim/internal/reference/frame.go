package reference

import (
	"bytes"
	"strconv"
)

// FrameMax is the length of the longest frame, in bytes with its newline. Frames are read and written here without
// client/wire, so that a mistake there shows as a difference. Simulated worlds use this reader too.
const FrameMax = 1024

// Op says which frame a line is. Two frames that share a letter, one in each direction, are two Ops. The numbers are
// those of wire.Op.
type Op uint8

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

// shape is the op of a frame and its fields in order, a letter each:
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

// Frame is a frame that was read. Its slices are parts of the buffer. Fields that its Op lacks are zero.
type Frame struct {
	Op     Op
	Key    []byte
	Owner  []byte
	Word   []byte // an address, a credential or an error code
	Token  uint64
	Wait   uint32 // milliseconds
	Lease  uint32 // milliseconds
	Length int    // bytes of the line with its newline; 0: the line is not complete yet
}

// ReadRequest and ReadReply read the frame of a client or of a service at the head of buf. They report false if that is
// no frame and cannot become one.
func (f *Frame) ReadRequest(buf []byte) bool { return f.read(buf, &requests) }
func (f *Frame) ReadReply(buf []byte) bool   { return f.read(buf, &replies) }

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
		for size < len(rest) && rest[size]-'!' <= '~'-'!' { // from '!' to '~': a byte below wraps around
			size++
		}
		field := rest[1:size]
		if rest = rest[size:]; len(field) == 0 || !f.take(s.fields[i], field) {
			return false
		}
	}
	if f.Op == OpError && len(rest) > 0 {
		return len(rest) > 1 && rest[0] == ' ' && printable(rest, ' ')
	}
	return f.Op != OpNone && len(rest) == 0
}

// take stores a field of the kind that the letter names, and reports whether it is a valid one.
func (f *Frame) take(kind byte, field []byte) (ok bool) {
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

func decimal[N uint32 | uint64](digits []byte, low, high N) (N, bool) {
	v, err := strconv.ParseUint(string(digits), 10, 64)
	inRange := err == nil && v >= uint64(low) && v <= uint64(high)
	return N(v), inRange && (digits[0] != '0' || len(digits) == 1)
}

// printable reports whether b has bytes and all are from low to '~'.
func printable(b []byte, low byte) bool {
	for _, c := range b {
		if c < low || c > '~' {
			return false
		}
	}
	return len(b) > 0
}

// appendFrame appends a line of words: strings, bytes and numbers.
func appendFrame(dst []byte, words ...any) []byte {
	for i, word := range words {
		if i > 0 {
			dst = append(dst, ' ')
		}
		switch word := word.(type) {
		case string:
			dst = append(dst, word...)
		case []byte:
			dst = append(dst, word...)
		case uint64:
			dst = strconv.AppendUint(dst, word, 10)
		}
	}
	return append(dst, '\n')
}
