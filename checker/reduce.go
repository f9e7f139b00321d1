package checker

import (
	"cmp"
	"iter"
	"slices"

	"ticketing/model"
)

// This file implements the reductions that the package documentation describes.

// An entry is an operation together with the constraints that the reductions put on it.
type entry struct {
	op      *model.Op
	outcome model.Outcome

	// turn is the position of an update among the updates of its key (token order).
	turn int32
	// scheduled is the instant at which the linear pass's schedule has the operation take effect (segments).
	scheduled model.Stamp
	// deadline is the last instant at which the search lets the operation take effect.
	deadline model.Stamp
}

// isUpdate reports whether e certainly changes the lock.
func (e *entry) isUpdate() bool { return e.outcome == model.Granted || e.outcome == model.Released }

// phase sorts the operations of one token: its grant, then its successful release, then all others.
func (e *entry) phase() int {
	switch e.outcome {
	case model.Granted:
		return 0
	case model.Released:
		return 1
	default:
		return 2
	}
}

// window returns the interval in which Porcupine may linearize e. It implements "call point" and "return point".
func (e *entry) window() (from, to model.Stamp) {
	called, returned := e.op.Call, e.op.Return
	switch e.outcome {
	case model.Indeterminate, model.Busy, model.NotSent:
		return called, called
	case model.TimedOut, model.NotFound:
		return returned, returned
	case model.Granted, model.Released: // These keep their whole interval.
	}
	return called, returned
}

// compareByToken orders entries by key, token, phase and call.
func compareByToken(x, y entry) int {
	switch {
	case x.op.Key != y.op.Key:
		return cmp.Compare(x.op.Key, y.op.Key)
	case x.op.Token != y.op.Token:
		return cmp.Compare(x.op.Token, y.op.Token)
	}
	return cmp.Or(x.phase()-y.phase(), cmp.Compare(x.op.Call.Seq, y.op.Call.Seq))
}

// keys yields the entries of each key that has operations, in token order. Every operation of the history has an entry.
func (s *search) keys() iter.Seq2[int32, []entry] {
	return func(yield func(int32, []entry) bool) {
		s.entries = slices.Grow(s.entries[:0], len(s.h.Ops))
		for op, outcome := range s.h.Outcomes() {
			e := entry{op: op, outcome: outcome}
			e.scheduled, e.deadline = e.window()
			s.entries = append(s.entries, e)
		}
		slices.SortFunc(s.entries, compareByToken)

		for rest := s.entries; len(rest) > 0; {
			key := rest[0].op.Key
			n := 1
			for n < len(rest) && rest[n].op.Key == key {
				n++
			}
			assignTurns(rest[:n])
			if !yield(key, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// assignTurns implements "token order" for the sorted entries of one key.
func assignTurns(entries []entry) {
	var turn int32
	for i := range entries {
		if e := &entries[i]; e.isUpdate() {
			e.turn = turn
			turn++
		}
	}
}

// sortBySchedule reorders the entries of one key from token order into the order of the linear pass's schedule.
func (a *analysis) sortBySchedule(entries []entry) {
	previous := model.Always // when the previous update takes effect
	for i := range entries {
		e := &entries[i]
		if e.outcome == model.Granted {
			g, _ := findToken(a.index, e.op)
			previous = a.grants[g].start
		}
		if e.isUpdate() {
			e.scheduled = e.scheduled.Later(previous)
			previous = e.scheduled
		}
	}

	slices.SortFunc(entries, func(x, y entry) int {
		if c := x.scheduled.Compare(y.scheduled); c != 0 {
			return c
		}
		return compareByToken(x, y)
	})
}

// pinEnd makes every linearization of a segment end in a state from which the schedule can continue. No operation may
// take effect after the segment's last instant, and the last grant's lease must start exactly as scheduled. So that
// grant, and every entry after it, must take effect at its scheduled instant.
func pinEnd(segment []entry) {
	end := segment[len(segment)-1].scheduled
	pinned := true
	for i := range slices.Backward(segment) {
		e := &segment[i]
		e.deadline = e.deadline.Earlier(end)
		if pinned {
			e.deadline = e.deadline.Earlier(e.scheduled)
		}
		pinned = pinned && e.outcome != model.Granted
	}
}
