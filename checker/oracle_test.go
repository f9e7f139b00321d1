package checker

import (
	"cmp"
	"slices"

	"ticketing/model"
)

// An oracle checks a small history by exhaustive search, nanosecond by nanosecond. At each instant any pending
// operation may take effect, any elapsed lease may expire, or time may advance. It uses none of the code or the
// reductions of the checker. A history, with its leases, must fit in 100 ns.
type oracle struct {
	ops     []oracleOp
	events  []oracleEvent // in the order of time
	visited map[oracleState]bool
}

type oracleOp struct {
	effect oracleEffect
	key    int
	token  uint64
	lease  int64 // nanoseconds
	relied int64 // the time until which the caller may rely on the lock, whenever it was granted
}

type oracleEffect uint8

const (
	takes        oracleEffect = iota // takes a free lock, with a token above the last one
	takesUnseen                      // takes a free lock, with a token that no caller sees
	frees                            // frees the lock of its token
	finds                            // finds that its token holds the lock no more
	freesOrFinds                     // finds the same, and may have freed the lock before
	waits                            // finds the lock held
)

// An oracleEvent is an operation's call or return. The operation must take effect between these two events.
type oracleEvent struct {
	at, order int64
	op        int
	returns   bool
}

type oracleState struct {
	event  int8    // index of the next event
	now    int8    // nanoseconds
	done   uint16  // a bit for each operation that took effect
	last   int8    // the operation that took any lock last, plus one
	holder [3]int8 // by key, the operation that took the lock, plus one
	until  [3]int8 // by key, when its lease can end
}

// check returns the verdict on h, and whether the violation appears only when all keys are checked together.
func (o *oracle) check(h *model.History) (v Verdict, acrossKeys bool) {
	for key := range h.Keys {
		if !o.linearizable(h, func(op *model.Op) bool { return int(op.Key) == key }) {
			return Violation, false
		}
	}
	linearizable := o.linearizable(h, func(*model.Op) bool { return true })
	return verdict(linearizable), !linearizable
}

// linearizable checks the operations of h that include selects.
func (o *oracle) linearizable(h *model.History, include func(*model.Op) bool) bool {
	o.ops = o.ops[:0]
	o.events = o.events[:0]
	for i := range h.Ops {
		op := &h.Ops[i]
		if include(op) && !slices.Contains(h.Taints, model.Taint{Token: op.Token, Key: op.Key}) {
			o.add(h, op)
		}
	}
	slices.SortFunc(o.events, func(a, b oracleEvent) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.order, b.order))
	})
	if o.visited == nil {
		o.visited = map[oracleState]bool{}
	}
	clear(o.visited)
	return o.search(oracleState{})
}

func (o *oracle) add(h *model.History, op *model.Op) {
	p := oracleOp{key: int(op.Key), token: op.Token, lease: h.Header.LeaseFloor(op.Lease)}
	written := op.Call.At + op.WriteDelay
	p.relied = max(written+p.lease, written+h.Header.LeaseFloor(op.Validity))
	returns := true
	switch {
	case op.Lane && !laneReleaseCounts(h, op):
		return
	case op.Kind == model.Acquire && op.Token != 0:
		p.effect = takes
	case op.Kind == model.Acquire && op.Outcome == model.Indeterminate:
		p.effect, returns = takesUnseen, false
	case op.Kind == model.Release && op.Outcome == model.Indeterminate:
		p.effect, returns = frees, false
	case op.Outcome == model.TimedOut && h.Header.CheckTimeouts:
		p.effect = waits
	case op.Outcome == model.Released:
		p.effect = frees
	case op.Outcome == model.NotFound && op.Attempts <= 1:
		p.effect = finds
	case op.Outcome == model.NotFound:
		p.effect = freesOrFinds
	default:
		return // without effect
	}
	o.addEvent(op.Call, false)
	if returns {
		o.addEvent(op.Return, true)
	}
	o.ops = append(o.ops, p)
	if p.effect == takes && op.Outcome == model.Indeterminate && !h.Header.LaneRecorded {
		o.addEvent(op.Return, false)
		o.ops = append(o.ops, oracleOp{effect: frees, key: p.key, token: p.token})
	}
}

// laneReleaseCounts reports whether h shows that no caller was relying on the grant when the lane release started.
func laneReleaseCounts(h *model.History, release *model.Op) bool {
	return slices.ContainsFunc(h.Ops, func(op model.Op) bool {
		switch {
		case op.Key != release.Key || op.Token != release.Token || op.Lane:
			return false
		case op.Kind == model.Acquire:
			return op.Outcome == model.Indeterminate
		}
		return op.Call.Seq < release.Call.Seq
	})
}

// addEvent adds the call or return of the next operation.
func (o *oracle) addEvent(s model.Stamp, returns bool) {
	o.events = append(o.events, oracleEvent{at: s.At, order: s.Seq, op: len(o.ops), returns: returns})
}

// search reports whether the rest of the history is possible after s.
func (o *oracle) search(s oracleState) bool {
	if int(s.event) == len(o.events) {
		return true
	}
	if o.visited[s] {
		return false
	}
	o.visited[s] = true
	return o.advance(s) || o.takeEffect(s) || o.endLease(s)
}

// advance moves on by one nanosecond or one event.
func (o *oracle) advance(s oracleState) bool {
	e := o.events[s.event]
	switch {
	case int64(s.now) < e.at:
		s.now++
	case e.returns && s.done&(1<<e.op) == 0:
		return false
	default:
		s.event++
	}
	return o.search(s)
}

// takeEffect lets any one open operation take effect.
func (o *oracle) takeEffect(s oracleState) bool {
	for _, e := range o.events[:s.event] {
		if !e.returns && s.done&(1<<e.op) == 0 {
			if next, ok := o.effect(s, e.op); ok && o.search(next) {
				return true
			}
		}
	}
	return false
}

func (o *oracle) effect(s oracleState, i int) (oracleState, bool) {
	op := &o.ops[i]
	holder := s.holder[op.key]
	holds := holder != 0 && o.ops[holder-1].token == op.token
	free := s
	free.holder[op.key], free.until[op.key] = 0, 0
	next := s
	next.done |= 1 << i
	switch op.effect {
	case takes, takesUnseen:
		if holder != 0 || op.effect == takes && s.last != 0 && o.ops[s.last-1].token >= op.token {
			return s, false
		}
		next.holder[op.key], next.until[op.key] = int8(i+1), max(s.now+int8(op.lease), int8(op.relied))
		if op.effect == takes {
			next.last = int8(i + 1)
		}
		return next, true
	case waits:
		return next, holder != 0
	case frees:
		free.done = next.done
		return free, holds
	case freesOrFinds:
		if holds {
			return free, true // by an earlier try; the reply is still to come
		}
	}
	return next, !holds && o.granted(s, op)
}

// granted reports whether the token of a release was granted.
func (o *oracle) granted(s oracleState, release *oracleOp) bool {
	for i := range o.ops {
		g := &o.ops[i]
		if g.effect == takes && g.key == release.key && g.token == release.token && s.done&(1<<i) != 0 {
			return true
		}
	}
	return false
}

// endLease tries expiring each lease that has elapsed.
func (o *oracle) endLease(s oracleState) bool {
	for key, holder := range s.holder {
		if holder == 0 || s.now < s.until[key] {
			continue
		}
		next := s
		next.holder[key], next.until[key] = 0, 0
		if o.search(next) {
			return true
		}
	}
	return false
}
