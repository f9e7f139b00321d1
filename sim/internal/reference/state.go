package reference

import (
	"encoding/binary"
	"math"

	"ticketing/client/demux"
)

// An encoder builds the canonical encoding of a Core.
type encoder struct {
	bytes []byte
	now   demux.Time
	dials demux.Generation
}

// put appends values. Times are encoded relative to now, and generations relative to the last dial.
func (s *encoder) put(values ...any) {
	for _, value := range values {
		var v uint64
		switch value := value.(type) {
		case string:
			s.bytes = append(binary.AppendUvarint(s.bytes, uint64(len(value))), value...)
			continue
		case demux.Time:
			v = math.MaxUint64
			if value != demux.Never {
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

// AppendState appends a canonical encoding of all state that can affect future behavior.
func (c *Core) AppendState(now demux.Time, dst []byte) []byte {
	s := encoder{bytes: dst, now: max(now, c.now), dials: c.dials}
	s.put(c.closing, len(c.acquires), len(c.releases), len(c.orphans), len(c.conns))
	for i := range c.acquires {
		a := &c.acquires[i]
		s.put(uint64(a.op), a.key, a.owner-c.firstOwner())
		a.put(&s)
		if a.remembered != demux.CauseNone || a.kept() {
			continue
		}

		s.put(uint64(a.lease))
		if a.stage != unsent {
			s.put(a.replyEnd)
		}
		s.put(a.callerEnd)
		if a.stage != sent { // the acquire may still have to be written
			s.put(a.waitEnd, a.queueEnd, uint64(a.grace))
		}
	}

	for i := range c.releases {
		r := &c.releases[i]
		s.put(r.key, r.token, uint64(r.tries), c.callsOf(r))
		r.put(&s)
		if r.remembered == demux.CauseNone {
			s.put(r.queueEnd)
		}
		for j := range c.calls {
			if k := &c.calls[j]; k.waitsFor(r) {
				s.put(uint64(k.op), k.held, k.cancelled)
			}
		}
	}

	for i := range c.orphans {
		o := &c.orphans[i]
		s.put(o.key, o.token, o.deadline, o.gen)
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

	s.put(c.issued, c.next.hint+1, c.next.cursor, c.next.notBefore, c.highWater, len(c.held))
	for _, n := range c.next.doublings {
		s.put(n)
	}
	for i := range c.held {
		s.put(c.held[i].key, c.held[i].token, c.held[i].leaseEnd)
	}
	if c.opts.Jitter != 0 { // the jitter depends on the number of dials
		s.put(uint64(c.dials))
	}
	return s.bytes
}

func (p *progress) put(s *encoder) {
	s.put(int(p.stage), int(p.remembered), p.deadline)
	if p.stage == writing {
		s.put(p.gen, p.start)
	}
}

func (n *conn) put(s *encoder) {
	s.put(n.gen, int(n.state), n.writing)
	if n.state == closing {
		return
	}

	s.put(n.addr, n.hinted, n.proven, int(n.phase), n.checkEnd, string(n.read))
	if n.writing {
		s.put(n.writeEnd, len(n.data), n.writingLane)
	}
}
