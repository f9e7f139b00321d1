package network

import (
	"bytes"
	"slices"

	"ticketing/model/state"
	"ticketing/sim/engine/clock"
)

// pipe is one direction of a connection. It holds the bytes that were accepted but not yet delivered.
type pipe struct {
	data      bytes.Buffer // bytes in flight
	chunks    []chunk      // chunk boundaries within data, oldest first
	eof       bool         // an EOF follows the last byte
	eofAt     window       // when the EOF arrives
	blackHole bool         // everything sent from now on is dropped, including an EOF
	delivered uint64       `state:"report"` // total bytes delivered
}

// chunk is a run of bytes that travel together.
type chunk struct {
	size    int
	trickle bool
	at      window
}

// window is the range of possible arrival times for something in flight.
type window struct{ earliest, latest clock.Time }

func (w window) encode(e *state.Encoder, now clock.Time) {
	e.Uint(uint64(max(w.earliest-now, 0)), uint64(max(w.latest-now, 0)))
}

func (p *pipe) size() int      { return p.data.Len() }
func (p *pipe) hasBytes() bool { return len(p.chunks) > 0 }

// push appends data as chunk c. If the pipe already holds chunksMax chunks, it extends the last chunk instead.
func (p *pipe) push(data []byte, c chunk, chunksMax int) {
	p.data.Write(data)
	if len(p.chunks) == chunksMax {
		p.chunks[len(p.chunks)-1].size += c.size
		return
	}
	p.chunks = append(p.chunks, c)
}

// take removes size bytes from the front of the pipe and appends them to dst. If this splits a chunk, take sets the
// remainder's arrival window to rest.
func (p *pipe) take(dst []byte, size int, rest window) []byte {
	dst = append(dst, p.data.Next(size)...)
	p.delivered += uint64(size)
	for size > 0 {
		c := &p.chunks[0]
		if c.size > size {
			c.size -= size
			c.at = rest
			break
		}
		size -= c.size
		p.chunks = slices.Delete(p.chunks, 0, 1)
	}
	return dst
}

// drop discards the bytes in flight.
func (p *pipe) drop() {
	p.data.Reset()
	p.chunks = p.chunks[:0]
}

// clear returns p to its initial state, keeping its memory.
func (p *pipe) clear() {
	p.drop()
	p.eof = false
	p.eofAt = window{}
	p.blackHole = false
	p.delivered = 0
}

// endStalls reschedules everything in flight to arrive within [now, latest]. In a black-holed pipe, the EOF simulates
// the peer's keep-alive timeout and must not arrive early, so we leave it alone.
func (p *pipe) endStalls(now, latest clock.Time) {
	for i := range p.chunks {
		c := &p.chunks[i]
		c.trickle = false
		if c.at.latest > latest {
			c.at = window{earliest: now, latest: latest}
		}
	}
	if p.eof && !p.blackHole && p.eofAt.latest > latest {
		p.eofAt = window{earliest: now, latest: latest}
	}
}

func (p *pipe) copyFrom(src *pipe) {
	p.data.Reset()
	p.data.Write(src.data.Bytes())
	p.chunks = append(p.chunks[:0], src.chunks...)
	p.eof = src.eof
	p.eofAt = src.eofAt
	p.blackHole = src.blackHole
	p.delivered = src.delivered
}

func (p *pipe) encode(e *state.Encoder, now clock.Time) {
	e.Bool(p.eof, p.blackHole)
	if p.eof {
		p.eofAt.encode(e, now)
	}
	e.Uint(uint64(len(p.chunks)))
	for _, c := range p.chunks {
		e.Uint(uint64(c.size))
		e.Bool(c.trickle)
		c.at.encode(e, now)
	}
	e.Dst = append(e.Dst, p.data.Bytes()...)
}
