package child

import (
	"encoding/binary"

	"ticketing/model/trace"
)

// A kind is the type of a message. preload/preload.h describes the kinds.
type kind uint32

const (
	kindHello kind = iota + 1
	kindIdle
	kindChoose
	kindDial
	kindSend
	kindClose
	kindRead
	kindUsed

	kindAnswer
	kindTick
	kindOpened
	kindReceived
	kindWritable
	kindEnded
	kindReset
)

// The values of a message of kindClose, as in enum closing.
const (
	socketClosed = iota
	shutSending
)

const (
	hostFD     = 60 // carries the messages in the child; shell scripts leave it alone
	headerSize = 24
	dataMax    = 1 << 15
)

// A message is one packet to or from the preload library.
type message struct {
	kind  kind
	conn  trace.ConnID
	value int64
	span  trace.Time // only to the library
	data  []byte
}

func (m message) append(dst []byte) []byte {
	dst = binary.NativeEndian.AppendUint32(dst, uint32(m.kind))
	dst = binary.NativeEndian.AppendUint32(dst, uint32(m.conn))
	dst = binary.NativeEndian.AppendUint64(dst, uint64(m.value))
	dst = binary.NativeEndian.AppendUint64(dst, uint64(m.span))
	return append(dst, m.data...)
}

// parseMessage returns a message that refers to packet, or one of kind 0 if packet is too short.
func parseMessage(packet []byte) message {
	if len(packet) < headerSize {
		return message{}
	}
	return message{
		kind:  kind(binary.NativeEndian.Uint32(packet)),
		conn:  trace.ConnID(binary.NativeEndian.Uint32(packet[4:])),
		value: int64(binary.NativeEndian.Uint64(packet[8:])),
		data:  packet[headerSize:],
	}
}
