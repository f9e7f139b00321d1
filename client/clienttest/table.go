package clienttest

import (
	"container/heap"

	"ticketing/sim/engine/clock"
)

// A lockTable maps the keys on the wire to the lock indexes that the state machine uses. It also tracks which locks are
// idle and which is next to expire, so that no request has to visit every lock.
type lockTable struct {
	locks []*tableEntry // by lock index
	byKey map[string]*tableEntry

	// order[:held] is a heap of the held locks, by wake time. The idle locks follow.
	order []*tableEntry
	held  int
}

type tableEntry struct {
	key      string
	index    int32
	position int        // in lockTable.order
	wake     clock.Time // no later than the end of the lock's lease and of each of its waits
}

// index returns the lock index for key. A new key takes over an idle lock if there is one, which bounds memory.
func (t *lockTable) index(key []byte) int32 {
	if e, ok := t.byKey[string(key)]; ok {
		return e.index
	}

	if t.held == len(t.order) {
		e := &tableEntry{index: int32(len(t.locks)), position: t.held, wake: clock.Never}
		t.locks, t.order = append(t.locks, e), append(t.order, e)
	} else {
		delete(t.byKey, t.order[t.held].key)
	}
	e := t.order[t.held]
	e.key = string(key)
	t.byKey[e.key] = e
	return e.index
}

// hold records that a lock is held, and that its lease or one of its waits ends at the given time.
func (t *lockTable) hold(index int32, ends clock.Time) {
	e := t.locks[index]
	e.wake = min(e.wake, ends)
	if e.position >= t.held {
		heap.Push(t, e)
	}
	heap.Fix(t, e.position)
}

// free records that a lock is idle. It keeps the wake time, because a waiter may get the lock while others wait on.
func (t *lockTable) free(index int32) { heap.Remove(t, t.locks[index].position) }

// nextWake returns the earliest wake time of a held lock, or clock.Never.
func (t *lockTable) nextWake() clock.Time {
	if t.held == 0 {
		return clock.Never
	}
	return t.order[0].wake
}

// takeWake clears the earliest wake time and returns the index of its lock.
func (t *lockTable) takeWake() int32 {
	e := t.order[0]
	e.wake = clock.Never
	heap.Fix(t, 0)
	return e.index
}

// The remaining methods implement heap.Interface.

func (t *lockTable) Len() int           { return t.held }
func (t *lockTable) Less(i, j int) bool { return t.order[i].wake < t.order[j].wake }

func (t *lockTable) Swap(i, j int) {
	t.order[i], t.order[j] = t.order[j], t.order[i]
	t.order[i].position, t.order[j].position = i, j
}

func (t *lockTable) Push(e any) {
	t.Swap(e.(*tableEntry).position, t.held)
	t.held++
}

func (t *lockTable) Pop() any {
	t.held--
	return t.order[t.held]
}
