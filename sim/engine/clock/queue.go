package clock

import (
	"cmp"
	"encoding/binary"

	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/state"
)

// MaxSlots is the maximum number of slots in a [Queue].
const MaxSlots = 1<<16 - 1

// defaultInstants is the default number of instants that [Queue.Take] chooses from in each window. It is small enough
// for an exhaustive search, but large enough to let events with overlapping windows interleave.
const defaultInstants = 8

var (
	labelNext    = choice.Label{Stream: choice.Schedule, Name: "clock.next"}
	labelInstant = choice.Label{Stream: choice.Schedule, Name: "clock.instant"}
)

// Queue is the event queue of a simulation. It has a fixed number of slots, each of which represents an event defined
// by the caller. A slot is either idle or armed. An armed slot has a time window in which its event must occur.
//
// Unlike a priority queue, a Queue does not order events in advance. Instead, Take asks a [choice.Source] which event
// occurs next and when, so events can occur in any order that their windows allow.
//
// The zero Queue has no slots; call Reset before use.
type Queue struct {
	now      Time
	instants int      `state:"config"` // number of instants per window that Take chooses from
	armed    []entry  // the armed slots, in no particular order
	position []uint16 // for each slot, 1 + its index in armed, or 0 if it is idle
}

// entry is an armed slot and its window.
type entry struct {
	earliest, latest Time
	id               int `state:"derived: Queue.position"`
}

// Reset initializes q with n idle slots, numbered from 0, and sets the time to 0. It panics if either argument is
// negative or n > MaxSlots.
//
// Take schedules each event at one of several evenly spaced points in the event's window. The instants argument sets
// the number of points. A value of 0 selects the default of 8, and 1 makes every event happen as early as possible.
func (q *Queue) Reset(n, instants int) {
	if min(n, instants) < 0 || n > MaxSlots {
		panic("clock: number of slots or instants is out of range")
	}

	q.now = 0
	q.instants = cmp.Or(instants, defaultInstants)
	q.armed = q.armed[:0]
	q.position = state.Resize(q.position, n)
	clear(q.position)
}

// Now returns the current global time.
func (q *Queue) Now() Time { return q.now }

// Instants returns the number of instants per window that Take chooses from.
func (q *Queue) Instants() int { return q.instants }

// Len returns the number of slots, armed or idle.
func (q *Queue) Len() int { return len(q.position) }

// Set arms the given slot with the window [earliest, latest], replacing any previous window. Times in the past are
// clamped to the current time. Set panics if latest < earliest or latest == Never.
func (q *Queue) Set(id int, earliest, latest Time) {
	if latest < earliest || latest == Never {
		panic("clock: window is empty or unbounded")
	}
	if q.position[id] == 0 {
		q.armed = append(q.armed, entry{id: id})
		q.position[id] = uint16(len(q.armed))
	}
	e := &q.armed[q.position[id]-1]
	e.earliest, e.latest = max(earliest, q.now), max(latest, q.now)
}

// Clear makes slot id idle. It does nothing if the slot is already idle.
func (q *Queue) Clear(id int) {
	if q.position[id] != 0 {
		q.remove(id)
	}
}

// remove makes an armed slot idle and returns the start of its window. It fills the gap in q.armed with the last entry.
func (q *Queue) remove(id int) (earliest Time) {
	at := q.position[id] - 1
	last := len(q.armed) - 1
	earliest = q.armed[at].earliest
	q.position[q.armed[last].id] = at + 1
	q.armed[at] = q.armed[last]
	q.armed = q.armed[:last]
	q.position[id] = 0
	return earliest
}

// Armed reports whether slot id is armed.
func (q *Queue) Armed(id int) bool { return q.position[id] != 0 }

// Window returns the part of a slot's window that has not yet passed. It panics if the slot is idle.
func (q *Queue) Window(id int) (earliest, latest Time) {
	if !q.Armed(id) {
		panic("clock: Window called on an idle slot")
	}
	e := &q.armed[q.position[id]-1]
	return max(e.earliest, q.now), max(e.latest, q.now)
}

// Take chooses the next slot, advances the time to an instant in its window, and makes the slot idle. It reports false
// if no slot is armed.
//
// Time cannot advance past the end of any window, so a slot is eligible only if its window opens before any other
// window closes. The "clock.next" draw selects an eligible slot. A value of 0 selects the slot that opens first, with
// ties going to the lowest id, and higher values select the remaining slots in id order. The "clock.instant" draw then
// selects the time.
func (q *Queue) Take(src choice.Source) (id int, ok bool) {
	deadline, opens := q.bounds()
	if deadline == Never {
		return 0, false
	}
	id = q.chooseSlot(src, deadline, opens)
	q.now = q.chooseInstant(src, max(q.now, q.remove(id)), deadline)
	return id, true
}

// bounds returns the earliest end and the earliest start of all windows. Both are Never if no slot is armed.
func (q *Queue) bounds() (deadline, opens Time) {
	deadline = Never
	opens = Never
	for i := range q.armed {
		deadline = min(deadline, q.armed[i].latest)
		opens = min(opens, q.armed[i].earliest)
	}
	return deadline, opens
}

// chooseSlot picks a slot whose window opens by the deadline. The first loop is hot, so it is branch-free to avoid
// mispredictions.
func (q *Queue) chooseSlot(src choice.Source, deadline, opens Time) int {
	opens = max(opens, q.now) // all windows that are already open tie for first
	late := 0
	first := MaxSlots
	for i := range q.armed {
		e := &q.armed[i]
		late += after(e.earliest, deadline)
		first = min(first, e.id+after(e.earliest, opens)*MaxSlots)
	}
	if late == len(q.armed)-1 {
		return first
	}

	nth := src.Choose(labelNext, len(q.armed)-late)
	if nth == 0 {
		return first
	}
	for id, position := range q.position {
		if position == 0 || id == first || q.armed[position-1].earliest > deadline {
			continue
		}
		if nth--; nth == 0 {
			return id
		}
	}
	panic("clock: source returned a value out of range")
}

// after returns 1 if a > b and 0 otherwise. Both must be non-negative, so that the difference cannot overflow.
func after(a, b Time) int { return int(uint64(b-a) >> 63) }

// chooseInstant draws one of up to q.instants evenly spaced times in [lo, hi].
func (q *Queue) chooseInstant(src choice.Source, lo, hi Time) Time {
	if lo == hi || q.instants == 1 {
		return lo
	}
	instants := Time(q.instants)
	if span := hi - lo; span < instants {
		return lo + Time(src.Choose(labelInstant, int(span)+1))
	}

	i := Time(src.Choose(labelInstant, q.instants))
	gap := (hi - lo) / (instants - 1)
	if i == instants-1 {
		return hi
	}
	return lo + i*gap
}

// CopyFrom makes q a deep copy of src, reusing q's memory.
func (q *Queue) CopyFrom(src *Queue) {
	q.now = src.now
	q.instants = src.instants
	q.armed = append(q.armed[:0], src.armed...)
	q.position = append(q.position[:0], src.position...)
}

// AppendState appends the canonical encoding of q: the armed slots and their windows relative to now. Queues that were
// Reset with the same arguments and have equal encodings behave identically, even at different times.
func (q *Queue) AppendState(dst []byte) []byte {
	for id, position := range q.position {
		if position == 0 {
			dst = append(dst, 0)
			continue
		}
		earliest, latest := q.Window(id)
		dst = binary.AppendUvarint(append(dst, 1), uint64(earliest-q.now))
		dst = binary.AppendUvarint(dst, uint64(latest-earliest))
	}
	return dst
}
