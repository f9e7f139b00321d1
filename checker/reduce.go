package checker

import (
	"cmp"
	"iter"
	"slices"

	"ticketing/model"
)

// This file implements the reductions that narrow Porcupine's search. See the package documentation.

// An entry is an operation together with the constraints that the reductions put on it.
type entry struct {
	op      *model.Op
	outcome model.Outcome

	// turn is an update's position, in token order, among the updates on its key.
	turn int32
	// scheduled is when the operation takes effect in the linear pass's schedule. It determines the entry's segment.
	scheduled model.Stamp
	// deadline is the last instant at which the search lets the operation take effect.
	deadline model.Stamp
}

// isUpdate reports whether e definitely changes the lock's state.
func (e *entry) isUpdate() bool { return e.outcome == model.Granted || e.outcome == model.Released }

// phase returns e's sort rank among operations with the same token: first the grant, then the successful release, then
// all others.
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

// window returns the interval in which Porcupine may linearize e. For most outcomes this is a single instant; see the
// "call point" and "return point" reductions in the package documentation.
func (e *entry) window() (from, to model.Stamp) {
	called, returned := e.op.Call, e.op.Return
	switch e.outcome {
	case model.Indeterminate, model.Busy, model.NotSent:
		return called, called
	case model.TimedOut, model.NotFound:
		return returned, returned
	case model.Granted, model.Released: // Updates may take effect at any time between call and return.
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

// keys yields each key that has operations, along with one entry per operation, in token order.
func (s *search) keys() iter.Seq2[int32, []entry] {
	return func(yield func(int32, []entry) bool) {
		// Leave room for the implied releases. Growing later would briefly double a long history's largest buffer.
		s.entries = slices.Grow(s.entries[:0], len(s.h.Ops)+len(s.h.Ops)/8)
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

// assignTurns numbers the updates in one key's sorted entries, for the "token order" reduction.
func assignTurns(entries []entry) {
	var turn int32
	for i := range entries {
		if e := &entries[i]; e.isUpdate() {
			e.turn = turn
			turn++
		}
	}
}

// sortBySchedule sorts one key's entries by their scheduled times, as determined by the linear pass. The input must be
// in token order.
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

// pinEnd tightens a segment's deadlines so that it ends in time for the next segment to start. It adds two constraints,
// based on the schedule from the linear pass:
//
//   - No operation may take effect after the scheduled end of the segment.
//   - The last grant, and every operation after it, must take effect on schedule. If that grant started late, its lease
//     would also expire late and could block a grant in the next segment.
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
