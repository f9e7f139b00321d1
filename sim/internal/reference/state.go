package reference

import (
	"encoding/binary"
	"math"

	"ticketing/client/demux"
)

type state struct {
	bytes []byte
	now   demux.Time
	dials demux.Generation
}

// put appends values. Instants are relative to now, connections to the last dial.
func (s *state) put(values ...any) {
	for _, value := range values {
		var v uint64
		switch value := value.(type) {
		case string:
			s.bytes = append(binary.AppendUvarint(s.bytes, uint64(len(value))), value...)
			continue
		case demux.Time:
			if v = math.MaxUint64; value != demux.Never {
				v = uint64(max(0, value-s.now))
			}
		case demux.Generation:
			if value != 0 {
				v = uint64(s.dials-value) + 1
			}
		case bool:
			if value {
				v = 1
			}
		case int:
			v = uint64(value)
		case uint64:
			v = value
		}
		s.bytes = binary.AppendUvarint(s.bytes, v)
	}
}

// AppendState appends everything that can still matter.
func (c *Core) AppendState(now demux.Time, dst []byte) []byte {
	s := state{dst, max(now, c.now), c.dials}
	s.put(c.closing, len(c.acquires), len(c.releases), len(c.orphans), len(c.conns))
	for i := range c.acquires {
		a := &c.acquires[i]
		s.put(uint64(a.op), a.key, a.number, a.limit)
		a.put(&s)
		if a.stage != sent && a.remembered == demux.CauseNone { // it may be written for the first time
			s.put(a.waitEnd, after(a.waitEnd, a.grace), uint64(a.grace), uint64(a.lease))
		}
	}
	for i := range c.releases {
		r := &c.releases[i]
		s.put(r.key, r.token, r.limit, uint64(r.tries), c.callsOf(r))
		r.put(&s)
		for k := range c.calls {
			if k := &c.calls[k]; k.waitsFor(r) {
				s.put(uint64(k.op), k.held, k.cancelled)
			}
		}
	}
	for i := range c.orphans {
		l := &c.orphans[i]
		s.put(l.key, l.token, l.limit, l.gen)
	}
	for i := range c.conns {
		c.conns[i].put(&s)
	}
	if c.closing {
		s.put(uint64(c.closeOp))
		if c.current() != nil {
			s.put(c.closeEnd)
		}
		return s.bytes
	}
	s.put(c.owners, c.next.hint+1, c.next.turn, c.next.gate, c.mark, len(c.held))
	for _, n := range c.next.ends {
		s.put(n)
	}
	for i := range c.held {
		s.put(c.held[i].key, c.held[i].token, c.held[i].until)
	}
	if c.o.Jitter != 0 { // the next delay follows from the number of the dial
		s.put(uint64(c.dials))
	}
	return s.bytes
}

func (p *progress) put(s *state) {
	s.put(int(p.stage), int(p.remembered))
	if p.stage == writing {
		s.put(p.gen, p.start)
	}
}

func (n *conn) put(s *state) {
	s.put(n.gen, int(n.state), n.writing)
	if n.state == closing {
		return
	}
	s.put(n.addr, n.hinted, n.proven, string(n.read))
	if n.state == dialling || n.writing {
		s.put(n.until, len(n.data), n.orphans)
	}
	if !n.proven {
		s.put(n.probe != 0, n.probe)
	}
}
