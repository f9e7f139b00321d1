package jepsen

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"ticketing/model"
)

// Jepsen's releases carry no token. This file gives each grant an opaque token, and finds the grant of each release.

// A lock collects the events of one key.
type lock struct {
	name    string
	grants  []*grant   // in return order, which is the only possible order because there are no leases
	unseen  []model.Op // acquires that crashed; each may yield a grant that no process saw
	foreign []int      // indices of the releases by processes that did not hold the lock
}

// A grant is one period of holding a lock.
type grant struct {
	holder   *process
	token    uint64
	fence    uint64 // 0 if there is none
	line     int32
	returned int64 // position at which the acquire returned

	depth         int  // successful acquires minus successful releases
	maybeDeeper   bool // the holder crashed in a reentrant acquire
	maybeReleased bool // an indeterminate release may have ended the grant
}

// orphanedBy reports whether g is unreleased, and its holder may have crashed by the given position.
func (g *grant) orphanedBy(position int64) bool {
	return g.depth > 0 && g.holder.crashed && g.holder.lastCall < position
}

// newGrant turns op into a successful acquire with a new token.
func (r *reader) newGrant(op *model.Op, lease uint32) *grant {
	g := &grant{token: uint64(len(r.grants) + 1), line: op.Line, returned: op.Return.Seq, depth: 1}
	r.grants = append(r.grants, g)
	r.h.OpaqueTokens = append(r.h.OpaqueTokens, fmt.Sprint("g", g.token))

	op.Kind, op.Outcome = model.Acquire, model.Granted
	op.Token, op.Lease = g.token, lease
	op.Tries = 0
	return g
}

// renew turns op, an inner acquire or release of a reentrant lock, into a renewal: it proves that g is still held.
func (g *grant) renew(op *model.Op) {
	op.Kind, op.Outcome = model.Renew, model.Renewed
	op.Token, op.Lease = g.token, model.LeaseNone
	op.Tries = 0
}

// acquired records a successful acquire.
func (r *reader) acquired(p *process, op *model.Op, fenceText string) {
	fence, err := strconv.ParseUint(strings.TrimSuffix(fenceText, "N"), 10, 64)
	if fenceText != "" && (err != nil || fence == 0) {
		fence = 0
		r.remarks.add("ignored fences that are not positive 64-bit integers")
	}

	g := p.holds[op.Key]
	if g != nil && r.Reentrant {
		g.depth++
		g.renew(op)
		if fence != 0 && fence != g.fence {
			r.remarks.add("ignored fences of reentrant acquires that differ from the holder's")
		}
		return
	}
	if g != nil {
		r.remarks.add("acquires by the holder, which are violations without the reentrant option")
	}

	g = r.newGrant(op, model.LeaseNone)
	g.holder = p
	g.fence = fence
	p.holds[op.Key] = g
	r.locks[op.Key].grants = append(r.locks[op.Key].grants, g)
}

// released records a successful release.
func (p *process) released(op *model.Op) {
	op.Outcome = model.Released
	if g := p.holds[op.Key]; g != nil {
		if g.depth--; g.depth > 0 {
			g.renew(op)
		} else {
			delete(p.holds, op.Key)
		}
	}
}

// crashed records an indeterminate operation.
func (r *reader) crashed(p *process, op *model.Op) {
	if op.Kind == model.Acquire {
		r.locks[op.Key].unseen = append(r.locks[op.Key].unseen, *op)
	}
	if g := p.holds[op.Key]; g != nil {
		g.maybeDeeper = r.Reentrant && op.Kind == model.Acquire
		g.maybeReleased = op.Token != 0
	}
}

// settle matches the foreign releases of l with the grants of crashed processes. The release that returns first has the
// fewest alternatives, so it chooses first. It prefers a known grant, because an unseen one remains available.
// A successful release that finds neither has no token, and the checker reports it.
func (r *reader) settle(l *lock) error {
	slices.SortStableFunc(l.foreign, func(i, j int) int { return r.h.Ops[i].Return.Compare(r.h.Ops[j].Return) })
	for _, i := range l.foreign {
		op := &r.h.Ops[i]
		if op.Outcome == model.NotSent {
			continue
		}

		switch g, err := l.orphanFor(op); {
		case err != nil:
			return err
		case g != nil && op.Outcome == model.Indeterminate:
			op.Token = g.token
			g.maybeReleased = true
		case g != nil:
			op.Token = g.token
			g.depth = 0
			r.remarks.add("releases taken to free the lock of a crashed process")
		case op.Outcome == model.Released && len(l.unseen) > 0 && l.unseen[0].Return.Before(op.Return):
			if !l.takeUnseen(op) {
				return ambiguous(op.Line, l.unseen[0].Line)
			}
			// The crashed acquire can take effect just before the release. Together they need the lock for one instant,
			// exactly like a grant whose lease may expire at once.
			r.newGrant(op, model.LeaseUnknown)
			r.remarks.add("releases taken to free, and counted as, the grant of a crashed acquire")
		}
	}

	for i := 1; r.Reentrant && i < len(l.grants); i++ {
		if g, next := l.grants[i-1], l.grants[i]; g.orphanedBy(next.holder.began) && !g.maybeReleased {
			return ambiguous(next.line, g.line) // either an overlap, or the same thread entering again
		}
	}
	return nil
}

// orphanFor returns the grant of a crashed process that a foreign release can free, or nil.
func (l *lock) orphanFor(op *model.Op) (orphan *grant, err error) {
	end := op.Return.Seq
	if op.Outcome == model.Indeterminate {
		end = op.Call.Seq
	}

	latest := sort.Search(len(l.grants), func(i int) bool { return l.grants[i].returned > op.Call.Seq }) - 1
	for _, g := range l.grants[max(latest, 0):] {
		if g.returned > end {
			break
		}
		if g.orphanedBy(end) {
			if !g.orphanedBy(op.Call.Seq) || g.depth > 1 || g.maybeDeeper {
				return nil, ambiguous(op.Line, g.line)
			}
			orphan = g
		}
	}
	return orphan, nil
}

// takeUnseen removes the latest crashed acquire that was called before a release, and reports whether there was one.
func (l *lock) takeUnseen(op *model.Op) bool {
	crashed := sort.Search(len(l.unseen), func(i int) bool { return op.Return.Before(l.unseen[i].Return) })
	for i, acquire := range slices.Backward(l.unseen[:crashed]) {
		if acquire.Call.Before(op.Call) {
			copy(l.unseen[1:], l.unseen[:i])
			l.unseen = l.unseen[1:]
			return true
		}
	}
	return false
}

func ambiguous(line, acquire int32) error {
	return fmt.Errorf("line %d: cannot tell how this event relates to the acquire of line %d, whose process crashed",
		line, acquire)
}

// detachUnmatched moves each release that matches no grant to a process that never acquires, with a negative number.
// In a history, a release without a token would otherwise refer to the latest grant of its process.
func (r *reader) detachUnmatched() {
	for i := range r.h.Ops {
		if op := &r.h.Ops[i]; op.Kind == model.Release && op.Token == 0 {
			op.Client = -1 - op.Client
		}
	}
}

// exposeFences makes the fences the tokens of the history if they do not increase, so that the checker finds and
// explains the violation. Operations without a fence then have no effect. Fences that do increase constrain nothing
// further, and the opaque tokens stay because they cover all operations.
func (r *reader) exposeFences() {
	increasing := true
	for _, l := range r.locks {
		var last uint64
		for _, g := range l.grants {
			if g.fence != 0 {
				increasing = increasing && g.fence > last
				last = g.fence
				r.remarks.add("fences checked")
			}
		}
	}
	if increasing {
		return
	}

	r.h.Header.Tokens = model.TokensByKey
	r.h.OpaqueTokens = nil
	for i := range r.h.Ops {
		op := &r.h.Ops[i]
		if op.Token != 0 {
			op.Token = r.grants[op.Token-1].fence
		}
		if op.Token == 0 {
			op.Kind, op.Outcome = model.Acquire, model.NotSent
			op.Lease, op.Tries = 0, 0
		}
	}
}
