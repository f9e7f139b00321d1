package child

import (
	"encoding/binary"

	"ticketing/model/trace"
)

// A kind is a message type. The kinds are documented in preload/preload.h.
type kind uint32

const (
	kindHello kind = iota + 1
	kindIdle
	kindChoose
	kindDial
	kindSend
	kindClose
	kindRead
	kindBlock
	kindUsed
	kindExhausted
	kindFull

	kindAnswer
	kindTick
	kindOpened
	kindReceived
	kindWritable
	kindEnded
	kindReset
)

// Values of a kindClose message. They mirror enum closing in preload/preload.h.
const (
	socketClosed = iota
	shutSending
)

const (
	hostFD     = 60 // the child's descriptor for messages; high enough that shell scripts do not use it
	headerSize = 24
	dataMax    = 1 << 15
)

// A message is one packet to or from the preload library.
type message struct {
	kind  kind
	conn  trace.ConnID
	value int64
	span  trace.Time // set only in messages to the library
	data  []byte
}

func (m message) append(dst []byte) []byte {
	dst = binary.NativeEndian.AppendUint32(dst, uint32(m.kind))
	dst = binary.NativeEndian.AppendUint32(dst, uint32(m.conn))
	dst = binary.NativeEndian.AppendUint64(dst, uint64(m.value))
	dst = binary.NativeEndian.AppendUint64(dst, uint64(m.span))
	return append(dst, m.data...)
}

// parseMessage decodes packet. The message's data aliases packet. If packet is too short, the message has kind 0.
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
