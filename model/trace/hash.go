package trace

import (
	"encoding/binary"
	"math/bits"
)

// Hash adds e to a running hash of the trace. It takes the hash of the preceding events and returns the updated hash.
// Identical runs produce the same hash on every platform.
//
// Hash is called for almost every event. For speed, it packs the fields into words and multiplies them in independent
// pairs that the CPU can pipeline. The constants are arbitrary odd numbers.
func (e *Event) Hash(before uint64) uint64 {
	flags := bit(e.Released) | bit(e.Failed)<<1 | bit(e.Unfinished)<<2 | bit(e.ToNode)<<3 | bit(e.Promised)<<4
	what := uint64(e.Step)<<24 ^ uint64(e.Kind)<<16 ^ uint64(e.Frame)<<8 ^ flags
	ended := uint64(e.Outcome)<<56 ^ uint64(e.Cause)<<48 ^ uint64(e.Attempts)<<32 ^ uint64(uint32(e.Size))
	where := uint64(uint16(e.Client))<<48 ^ uint64(uint16(e.Node))<<32 ^ uint64(uint16(e.Key))<<16 ^
		uint64(e.Incarnation)
	times := uint64(e.Timer) ^ uint64(e.Deadline) ^ uint64(e.Valid) ^ uint64(e.Pause) ^ uint64(e.Jump)
	owner := e.Owner.N ^ e.ID<<24 ^ uint64(uint16(e.Owner.Client))<<48

	sum := fold(uint64(e.At)^0x9e3779b97f4a7c15, what^0xd6e8feb86659fd93)
	sum ^= fold(ended^0xa0761d6478bd642f, where^0xe7037ed1a0b428db)
	sum ^= fold(uint64(e.Wait)<<32^uint64(e.Lease)^0x8ebc6af09c88c6e3,
		uint64(e.Op)^uint64(e.Conn)<<32^0x589965cc75374cc3)
	sum ^= fold(e.Token^0x1d8e4e27c47d124f, owner^times^0xeb44accab455d165)
	if e.Reason != "" {
		sum = hashBytes(sum, []byte(e.Reason))
	}
	return hashBytes(before^sum, e.Data)
}

// bit returns 1 for true and 0 for false.
func bit(on bool) uint64 {
	if on {
		return 1
	}
	return 0
}

// hashBytes mixes data into sum.
func hashBytes(sum uint64, data []byte) uint64 {
	last := uint64(len(data))
	for len(data) >= 8 {
		sum = fold(sum^binary.LittleEndian.Uint64(data), 0xd6e8feb86659fd93)
		data = data[8:]
	}
	for _, b := range data {
		last = last<<8 | uint64(b)
	}
	return fold(sum, 0x9e3779b97f4a7c15^last)
}

// fold returns the XOR of the high and low halves of the 128-bit product a*b.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}
