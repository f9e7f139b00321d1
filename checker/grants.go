package checker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ticketing/model"
	"ticketing/model/history"
)

// grant is one grant, with what the releases of its token say. Fields that name an operation or a grant are
// indices, -1 if there is none.
type grant struct {
	token    uint64
	key      int32
	op       int32 // the acquire
	previous int32 // the grant before it on its key
	next     int32 // the grant after it on its key

	released      int32 // the release answered Released: the one end of this grant
	releasedAgain int32 // a second one, which cannot be
	notFound      int32 // of the operations answered NotFound, the one that returned first: by then the grant has ended
	renewal       int32 // index into grants.renewals

	// mayEnd is the first instant at which a release without an answer can have ended the grant, and unanswered is that
	// release; or the acquire, if the client may have released by itself what it got too late.
	mayEnd     model.Stamp
	unanswered int32

	// Of the greedy judge: the earliest instants at which the grant can begin and end.
	start, end model.Stamp
	cause      int32  // the grant that delays the start; -1: the acquire was not called earlier
	held       uint64 // nanoseconds that this grant and those before it hold the lock at least
}

// renewal is what the successful renewals of a grant say together.
type renewal struct {
	op    int32       // the renewal that was called last
	last  model.Stamp // the first instant at which that can have been: the grant holds the lock then, or still later
	until model.Stamp // the lease does not end before
	lease int64       // the longest one, in nanoseconds
}

// grants is a history as both judges see it: its grants in the order of their tokens. Operations that say
// nothing are left out: those without an effect, acquires whose token never became known, and tainted tokens.
type grants struct {
	h        *model.History
	list     []grant
	renewals []renewal
	order    []tokenOf
	lastOf   []int32   // by key, the last grant so far; and by grant that is apart
	taints   []tokenOf // sorted, because a map of a million is slow
	check    history.Validator
	found    findings

	source  *model.History // as it was given; h has numbers for tokens
	apart   []bool         // by acquire, whether the grant has no place in the order of its key
	noOrder []bool         // by key, whether Porcupine looked for an order in vain
	notHeld []int32        // operations that succeeded although their process had not got the lock
}

// tokenOf is what grants are sorted and found by.
type tokenOf struct {
	token uint64
	key   int32
	op    int32
}

func compareTokens(a, b tokenOf) int {
	if a.token != b.token {
		return cmp.Compare(a.token, b.token)
	}
	return cmp.Compare(a.key, b.key)
}

// load takes h in. An error is a mistake of the recorder: see history.Validator. It allocates nothing once warm.
func (gs *grants) load(h *model.History) error {
	gs.h = h
	if err := gs.check.Validate(h); err != nil {
		return err
	}
	gs.taints = gs.taints[:0]
	for _, t := range h.Taints {
		gs.taints = append(gs.taints, tokenOf{token: t.Token, key: t.Key})
	}
	slices.SortFunc(gs.taints, compareTokens)
	gs.sort()
	gs.link()
	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Kind == model.Acquire || gs.isTainted(op) {
			continue
		}
		if err := gs.addRelease(int32(i), op); err != nil {
			return history.OpError(h, i, err)
		}
	}
	return nil
}

func (gs *grants) isTainted(op *model.Op) bool {
	_, found := slices.BinarySearchFunc(gs.taints, tokenOf{token: op.Token, key: op.Key}, compareTokens)
	return found
}

// sort finds the grants and sorts them by token. Of a token that was granted twice, the one that returned
// first comes first.
func (gs *grants) sort() {
	gs.order = gs.order[:0]
	ops := gs.h.Ops
	for i := range ops {
		if op := &ops[i]; op.Kind == model.Acquire && op.Token != 0 {
			gs.order = append(gs.order, tokenOf{op.Token, op.Key, int32(i)})
		}
	}
	slices.SortFunc(gs.order, func(a, b tokenOf) int {
		if c := compareTokens(a, b); c != 0 {
			return c
		}
		return cmp.Compare(ops[a.op].Return.Seq, ops[b.op].Return.Seq)
	})
	taints := gs.taints
	gs.order = slices.DeleteFunc(gs.order, func(o tokenOf) bool {
		for len(taints) > 0 && compareTokens(taints[0], o) < 0 {
			taints = taints[1:]
		}
		return len(taints) > 0 && compareTokens(taints[0], o) == 0
	})
}

// link makes the grants, and joins those of each key.
func (gs *grants) link() {
	gs.lastOf = gs.lastOf[:0]
	for range gs.h.Keys {
		gs.lastOf = append(gs.lastOf, -1)
	}
	gs.list, gs.renewals = slices.Grow(gs.list[:0], len(gs.order)), gs.renewals[:0]
	for i, o := range gs.order {
		if gs.apart != nil && gs.apart[o.op] {
			o.key = int32(len(gs.lastOf))
			gs.lastOf = append(gs.lastOf, -1)
		}
		previous := gs.lastOf[o.key]
		if previous >= 0 {
			gs.list[previous].next = int32(i)
		}
		gs.lastOf[o.key] = int32(i)
		mayEnd := model.Never
		if op := &gs.h.Ops[o.op]; op.Outcome == model.Indeterminate && !gs.h.Header.LaneRecorded {
			mayEnd = gs.earliest(op.Return)
		}
		gs.list = append(gs.list, grant{token: o.token, key: o.key, op: o.op, previous: previous, next: -1,
			released: -1, releasedAgain: -1, notFound: -1, renewal: -1, mayEnd: mayEnd, unanswered: o.op})
	}
}

// addRelease notes what release or renewal i says about its grant.
func (gs *grants) addRelease(i int32, op *model.Op) error {
	at, found := slices.BinarySearchFunc(gs.order, tokenOf{token: op.Token, key: op.Key}, compareTokens)
	if !found {
		if op.Lane {
			return nil // the recorder did not see the grant
		}
		return fmt.Errorf("a %v of token %d, which no acquire of the key shows", op.Kind, op.Token)
	}
	g := &gs.list[at]
	if op.Call.Seq <= gs.h.Ops[g.op].Return.Seq {
		return errors.New("called before the acquire of its token returned")
	}
	switch {
	case op.Outcome == model.Released && g.released < 0:
		g.released = i
	case op.Outcome == model.Released && g.releasedAgain < 0:
		g.releasedAgain = i
	case op.Outcome == model.NotFound && (g.notFound < 0 || op.Return.Seq < gs.h.Ops[g.notFound].Return.Seq):
		g.notFound = i
	case op.Outcome == model.Renewed:
		gs.addRenewal(g, i, op)
	}
	// Of a NotFound after several tries, an earlier try may have been the release.
	unanswered := op.Kind == model.Release &&
		(op.Outcome == model.Indeterminate || op.Outcome == model.NotFound && op.Tries > 1)
	if from := gs.earliest(op.Call); unanswered && from.Before(g.mayEnd) {
		g.mayEnd, g.unanswered = from, i
	}
	return nil
}

func (gs *grants) addRenewal(g *grant, i int32, op *model.Op) {
	if g.renewal < 0 {
		g.renewal = int32(len(gs.renewals))
		gs.renewals = append(gs.renewals, renewal{op: i, last: model.Always, until: model.Always})
	}
	r, called, lease := &gs.renewals[g.renewal], gs.earliest(op.Call), gs.h.Header.LeaseFloor(op.Lease)
	if r.last.Before(called) {
		r.last, r.op = called, i
	}
	r.until, r.lease = r.until.Later(called.After(lease)), max(r.lease, lease)
}

// earliest returns the first instant that a stamp can stand for. Where clocks may be wrong, positions, which
// were made from those clocks, order nothing.
func (gs *grants) earliest(s model.Stamp) model.Stamp {
	if u := gs.h.Header.UncertaintyNanos; u > 0 {
		return model.Stamp{Seq: model.Always.Seq, At: s.At - u}
	}
	return s
}

// called returns the first instant at which operation i can take effect, returned the last one.
func (gs *grants) called(i int32) model.Stamp { return gs.earliest(gs.h.Ops[i].Call) }

func (gs *grants) returned(i int32) model.Stamp {
	s := gs.h.Ops[i].Return
	if u := gs.h.Header.UncertaintyNanos; u > 0 {
		return model.Stamp{Seq: model.Never.Seq, At: s.At + u}
	}
	return s
}

// lease returns how long the lease of g lasts at least, in nanoseconds.
func (gs *grants) lease(g *grant) int64 {
	lease := gs.h.Header.LeaseFloor(gs.h.Ops[g.op].Lease)
	if g.renewal >= 0 {
		lease = max(lease, gs.renewals[g.renewal].lease)
	}
	return lease
}
