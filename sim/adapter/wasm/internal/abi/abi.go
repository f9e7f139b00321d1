// Package abi defines the messages exchanged between the host (package wasm) and package guest. Inputs and effects use
// a binary encoding because they are frequent. Other structured messages use JSON.
package abi

import (
	"encoding/binary"
	"encoding/json"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// Version must be incremented on any incompatible change to this package or to a guest's imported and exported
// functions.
const Version = 6

// A Kind is the type of a message from the guest.
type Kind uint32

// The kinds of messages from the guest.
const (
	KindHello   Kind = iota // a Hello
	KindEffect              // the result of AppendEffect
	KindFailure             // a trace.Failure that ends the run
	KindFinding             // a trace.Failure that does not end the run
	KindError               // the error message from a client that failed to start
	KindStacks              // runtime.Stack output, sent before a KindFailure or when the host requests it
)

// Hello is the first message from the guest.
type Hello struct {
	Version int
	Traits  trace.Traits
}

// Setup is the first message sent to the guest in each run; see [adapter.Setup]. Every later message is either an input
// or an empty message, which requests a stack dump.
type Setup struct {
	Addrs     []string
	Secret    []byte // not a string, because JSON would corrupt invalid UTF-8
	Seed      uint64
	OwnerBase uint64
	NoCancel  bool
	Tuning    json.RawMessage
}

// AppendInput appends the encoding of in to dst.
func AppendInput(dst []byte, in *adapter.Input) []byte {
	dst = appendFlags(dst, in.Failed, in.Cancelled, in.Last, in.Idle)
	dst = appendNumbers(dst, uint64(in.Kind), uint64(in.Op), uint64(in.Grant), uint64(in.Conn), in.Token,
		uint64(in.Wait), uint64(in.Lease), uint64(in.Deadline), uint64(in.N))
	return append(appendString(dst, in.Key), in.Data...)
}

// ParseInput decodes the result of [AppendInput]. The returned input's Data field aliases data.
func ParseInput(data []byte) adapter.Input {
	r := reader(data)
	return adapter.Input{
		Failed:    r.flag(),
		Cancelled: r.flag(),
		Last:      r.flag(),
		Idle:      r.flag(),

		Kind:     adapter.InputKind(r.number()),
		Op:       trace.OpID(r.number()),
		Grant:    trace.OpID(r.number()),
		Conn:     trace.ConnID(r.number()),
		Token:    r.number(),
		Wait:     uint32(r.number()),
		Lease:    uint32(r.number()),
		Deadline: trace.Time(r.number()),
		N:        int(r.number()),
		Key:      r.string(),
		Data:     r.rest(),
	}
}

// AppendEffect appends the encoding of e to dst. Of the optional fields, it encodes only Valid, Lease and Cause.
func AppendEffect(dst []byte, e *adapter.Effect) []byte {
	dst = appendNumbers(dst, uint64(e.Kind), uint64(e.Outcome), uint64(e.Op), uint64(e.Conn), e.Token, uint64(e.Valid),
		uint64(e.Lease), uint64(e.Cause), uint64(e.Wait))
	return append(appendString(dst, e.Addr), e.Data...)
}

// ParseEffect decodes the result of [AppendEffect]. The returned effect's Data field aliases data.
func ParseEffect(data []byte) adapter.Effect {
	r := reader(data)
	return adapter.Effect{
		Kind:    adapter.EffectKind(r.number()),
		Outcome: trace.Outcome(r.number()),
		Op:      trace.OpID(r.number()),
		Conn:    trace.ConnID(r.number()),
		Token:   r.number(),
		Valid:   trace.Time(r.number()),
		Lease:   uint32(r.number()),
		Cause:   trace.Cause(r.number()),
		Wait:    uint32(r.number()),
		Addr:    r.string(),
		Data:    r.rest(),
	}
}

func appendFlags(dst []byte, flags ...bool) []byte {
	for _, on := range flags {
		dst = append(dst, 0)
		if on {
			dst[len(dst)-1] = 1
		}
	}
	return dst
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	return dst
}

func appendString(dst []byte, s string) []byte {
	return append(appendNumbers(dst, uint64(len(s))), s...)
}

// A reader is the unread part of a message.
type reader []byte

func (r *reader) next(n uint64) []byte {
	head := (*r)[:n]
	*r = (*r)[n:]
	return head
}

func (r *reader) flag() bool     { return r.next(1)[0] != 0 }
func (r *reader) number() uint64 { return binary.LittleEndian.Uint64(r.next(8)) }
func (r *reader) string() string { return string(r.next(r.number())) }
func (r *reader) rest() []byte   { return *r }
