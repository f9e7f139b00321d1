package demux

import (
	"bytes"

	"ticketing/client/wire"
)

// held is the table of grants that callers hold, so that a repeated A does not free a lock in use (rule held-grant).
// The mark covers the grants that left the table.
type held struct {
	grants slab[grant]
	order  chain  // by arrival, all on one side
	byID   index  // tokens, to slots
	mark   uint64 // highest token that has no entry although it was not released
}

type grant struct {
	key   string
	token uint64
	until Time // receipt + lease: over on the client's clock
}

const heldSide = acquires

func (h *held) len() int { return h.order.len(heldSide) }

func find[K wire.Bytes](h *held, key K, token uint64) int32 {
	for i := h.byID.first(token); i >= 0; i = h.byID.next(token, i) {
		if h.grants.at(h.byID.at(i)).key == string(key) {
			return h.byID.at(i)
		}
	}
	return 0
}

// remove removes a grant. It reports whether there was one.
func (h *held) remove(key string, token uint64) bool {
	slot := find(h, key, token)
	if slot != 0 {
		h.drop(slot)
	}
	return slot != 0
}

func (h *held) drop(slot int32) {
	h.order.remove(heldSide, slot)
	h.byID.remove(h.grants.at(slot).token, slot)
	h.grants.drop(slot)
}

func (h *held) add(key string, token uint64, until Time) {
	slot := h.grants.add(grant{key: key, token: token, until: until})
	h.order.push(heldSide, slot)
	h.byID.insert(token, slot)
}

// hold adds a grant that a caller gets. It drops the oldest ones to make room.
func (m *Machine) hold(key string, token uint64, lease uint32) {
	h := &m.held
	// A peer may grant the same token twice.
	h.remove(key, token)
	for h.len() > 0 {
		oldest := h.order.head(heldSide)
		g := h.grants.at(oldest)
		switch {
		case g.until <= m.now:
			m.count(probeHeldGrantLeaseOver)
		case h.len()+m.pending.heldPlaces >= m.o.MaxHeld:
			m.count(probeHeldGrantFull)
		default:
			oldest = 0
		}
		if oldest == 0 {
			break
		}
		h.mark = max(h.mark, g.token)
		h.drop(oldest)
	}
	if m.pending.heldPlaces >= m.o.MaxHeld {
		m.count(probeHeldGrantNoPlace)
		h.mark = max(h.mark, token)
		return
	}
	h.add(key, token, after(m.now, Time(lease)*millisecond))
}

// mayRelease says whether the token of an unmatched A may be released: it was granted to this client, and no caller
// of this client can be using it.
func (m *Machine) mayRelease(reply *wire.Reply) bool {
	switch {
	case !bytes.HasPrefix(reply.Owner, m.prefix()):
		m.count(probeHeldGrantForeign)
	case reply.Token <= m.held.mark:
		m.count(probeHeldGrantBelowMark)
	case find(&m.held, reply.Key, reply.Token) != 0:
		m.count(probeHeldGrantHeld)
	case m.pending.releasing(reply.Token):
		m.count(probeHeldGrantReleasing)
	default:
		return true
	}
	return false
}

// prefix is Options.Prefix as bytes. They are valid until the next call.
func (m *Machine) prefix() []byte {
	m.scratch = append(m.scratch[:0], m.o.Prefix...)
	return m.scratch
}

func (h *held) reset() {
	h.mark = 0
	h.grants.reset()
	h.order.reset()
	h.byID.reset()
}

func (h *held) copyFrom(src *held) {
	h.mark = src.mark
	h.grants.copyFrom(&src.grants)
	h.order.copyFrom(&src.order)
	h.byID.copyFrom(&src.byID)
}
