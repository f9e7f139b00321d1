package checker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ticketing/model"
	"ticketing/model/history"
)

type (
	opIndex    int32 // index into History.Ops, or none
	grantIndex int32 // index into analysis.grants, or none
)

// none is the index value for a missing operation or grant.
const none = -1

// An analysis is the working state for one history. It condenses the operations into grants, sorted by token and
// linked into one chain per key. The linear pass works on those chains.
type analysis struct {
	h     *model.History // the history under analysis: whole, or a prefix of it (see earliestFirst)
	whole *model.History // the complete history, which explanations quote

	grants []grant
	index  []tokenRef   // parallel to grants; compact, for sorting and binary search
	taints []tokenRef   // sorted
	tails  []grantIndex // last grant of each key

	findings      findings
	cited         []model.Stamp // the calls and returns that the current explanation compares
	failed        []bool        // for each key, whether the linear pass rejected it in isolation
	unschedulable []bool        // for each key, whether its grants and releases conflict, ignoring timeouts
}

// A grant is one period during which a lock is held. It consists of an acquire and a summary of its token's releases.
type grant struct {
	token          uint64
	key            int32
	previous, next grantIndex // neighbors on the same key

	acquire       opIndex
	released      opIndex // the release that ended the grant by returning Released
	releasedAgain opIndex // a second release that returned Released, which is a violation
	notFound      opIndex // the first release to return NotFound; the grant had ended by then

	// reliedOnUntil is when a caller first asked to release the grant. It is model.Never if no caller ever asked, and
	// model.Always (the beginning of time) if no caller received the grant.
	reliedOnUntil model.Stamp
	// unrequested is the first release that the client sent on its own while a caller was still using the lock. We
	// record it only to explain violations.
	unrequested opIndex

	// maybeReleased is the first release whose effect is unknown. maybeReleasedAt is the earliest time it could have
	// ended the grant, or model.Never if there is no such release.
	//
	// Some histories omit the releases that a client sends on its own. For an omitted release, we store the index of
	// the acquire instead.
	maybeReleased   opIndex
	maybeReleasedAt model.Stamp

	// The linear pass computes the remaining fields.
	start, end model.Stamp // earliest instants at which the grant can start and end
	delayedBy  grantIndex  // the grant that prevents this one from starting when its acquire is called
	checkable  bool        // whether this grant or an earlier one on its key must have had a nonzero duration
}

// A tokenRef is the sort key of a grant or a taint.
type tokenRef struct {
	token   uint64
	key     int32
	acquire opIndex // not part of the sort key
}

func compareTokens(x, y tokenRef) int {
	if x.token != y.token {
		return cmp.Compare(x.token, y.token)
	}
	return cmp.Compare(x.key, y.key)
}

// findToken searches sorted refs for the token and key of op.
func findToken(refs []tokenRef, op *model.Op) (int, bool) {
	return slices.BinarySearchFunc(refs, tokenRef{token: op.Token, key: op.Key}, compareTokens)
}

// load condenses the valid history h into a.grants. It returns an error if a release does not match any acquire.
func (a *analysis) load(h *model.History) error {
	a.h = h
	a.taints = a.taints[:0]
	for _, t := range a.h.Taints {
		a.taints = append(a.taints, tokenRef{token: t.Token, key: t.Key})
	}
	slices.SortFunc(a.taints, compareTokens)

	a.indexAcquires()
	a.linkGrants()

	// Attach callers' releases first, because they determine which of the client's own (lane) releases count.
	if err := a.attachReleases(false); err != nil {
		return err
	}
	return a.attachReleases(true)
}

// attachReleases attaches either the lane releases or the callers' releases to their grants.
func (a *analysis) attachReleases(lane bool) error {
	for i := range a.h.Ops {
		op := &a.h.Ops[i]
		if op.Kind == model.Acquire || op.Lane != lane || a.isTainted(op) {
			continue
		}
		if err := a.attach(opIndex(i), op); err != nil {
			return history.OpError(a.h, i, err)
		}
	}
	return nil
}

func (a *analysis) isTainted(op *model.Op) bool {
	_, found := findToken(a.taints, op)
	return found
}

// indexAcquires fills a.index with the acquires that obtained a token. Duplicate tokens are ordered by return time.
func (a *analysis) indexAcquires() {
	ops := a.h.Ops
	a.index = a.index[:0]
	for i := range ops {
		if op := &ops[i]; op.Kind == model.Acquire && op.Token != 0 && !a.isTainted(op) {
			a.index = append(a.index, tokenRef{token: op.Token, key: op.Key, acquire: opIndex(i)})
		}
	}

	slices.SortFunc(a.index, func(x, y tokenRef) int {
		if c := compareTokens(x, y); c != 0 {
			return c
		}
		return cmp.Compare(ops[x.acquire].Return.Seq, ops[y.acquire].Return.Seq)
	})
}

// linkGrants creates a grant for each entry of a.index and chains the grants of each key.
func (a *analysis) linkGrants() {
	a.grants = slices.Grow(a.grants[:0], len(a.index))
	a.tails = a.tails[:0]
	for range a.h.Keys {
		a.tails = append(a.tails, none)
	}

	for i, ref := range a.index {
		g := grant{
			token:           ref.token,
			key:             ref.key,
			previous:        a.tails[ref.key],
			next:            none,
			acquire:         ref.acquire,
			released:        none,
			releasedAgain:   none,
			notFound:        none,
			reliedOnUntil:   model.Never,
			unrequested:     none,
			maybeReleased:   ref.acquire,
			maybeReleasedAt: model.Never,
		}
		if op := &a.h.Ops[g.acquire]; op.Outcome == model.Indeterminate {
			g.reliedOnUntil = model.Always
			if !a.h.Header.LaneRecorded {
				// The client may have released this late grant without the history recording it.
				g.maybeReleasedAt = op.Return
			}
		}

		if g.previous != none {
			a.grants[g.previous].next = grantIndex(i)
		}
		a.tails[g.key] = grantIndex(i)
		a.grants = append(a.grants, g)
	}
}

// attach adds the release op, which has index i, to the summary of its grant.
func (a *analysis) attach(i opIndex, op *model.Op) error {
	at, found := findToken(a.index, op)
	switch {
	case found:
	case op.Lane:
		return nil // the recorder did not see the late grant
	case a.h != a.whole:
		return nil // the prefix ends before the grant
	default:
		return fmt.Errorf("a release of token %d, which no acquire of this key returned", op.Token)
	}

	g := &a.grants[at]
	if op.Lane && op.Call.Before(g.reliedOnUntil) {
		isFirst := g.unrequested == none || op.Call.Before(a.called(g.unrequested))
		if isFirst && a.whole.Ops[i].Outcome != model.NotSent {
			g.unrequested = i
		}
		return nil
	}
	if op.Call.Seq <= a.h.Ops[g.acquire].Return.Seq {
		return errors.New("called before the acquire of its token returned")
	}
	g.reliedOnUntil = g.reliedOnUntil.Earlier(op.Call)

	switch {
	case op.Outcome == model.Released && g.released == none:
		g.released = i
	case op.Outcome == model.Released && g.releasedAgain == none:
		g.releasedAgain = i
	case op.Outcome == model.NotFound && (g.notFound == none || op.Return.Seq < a.h.Ops[g.notFound].Return.Seq):
		g.notFound = i
	}

	if mayHaveReleased(op) && op.Call.Before(g.maybeReleasedAt) {
		g.maybeReleased = i
		g.maybeReleasedAt = op.Call
	}
	return nil
}

// mayHaveReleased reports whether a release's effect is unknown. This includes a resent release that returned NotFound,
// because its first attempt may have succeeded.
func mayHaveReleased(op *model.Op) bool {
	return op.Outcome == model.Indeterminate || op.Outcome == model.NotFound && op.Attempts > 1
}

func (a *analysis) called(i opIndex) model.Stamp   { return a.h.Ops[i].Call }
func (a *analysis) returned(i opIndex) model.Stamp { return a.h.Ops[i].Return }

// lease returns the minimum duration of g's lease, in nanoseconds.
func (a *analysis) lease(g *grant) int64 { return a.h.Header.LeaseFloor(a.h.Ops[g.acquire].Lease) }

// written returns when g's request was written, or when its acquire was called if the history has no write time.
func (a *analysis) written(g *grant) model.Stamp {
	return a.called(g.acquire).After(a.h.Ops[g.acquire].WriteDelay)
}

// validUntil returns the end of the validity that the client reported for g, allowing for drift.
func (a *analysis) validUntil(g *grant) model.Stamp {
	return a.written(g).After(a.h.Header.LeaseFloor(a.h.Ops[g.acquire].Validity))
}
