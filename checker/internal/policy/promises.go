package policy

import "ticketing/checker/internal/facts"

// promises tracks the grants that callers have promised to release, as client.Do does (rule shut-down). Close must wait
// for each promise, accept releases in the meantime, and report a promise that was not kept in time. A promise ends
// when its release is called, or when any caller's release of the grant gets a reply. The release of a forged copy, as
// an orphan, does not end it.
type promises struct {
	// grants holds the outstanding promises. The value is false if a faulty node gave the grant to two callers, and we
	// cannot tell whether the other caller's release has ended the promise. Close may then wait, but does not have to.
	grants facts.Table[bool]
}

// outstanding returns a grant whose release Close must wait for, or nil.
func (k *promises) outstanding() *facts.Entry[bool] {
	return facts.First(k.grants, func(g *facts.Entry[bool]) bool { return g.Value })
}

// add records that call, which has just received grant, promises to release it.
func (k *promises) add(call *facts.Call, grant facts.MatchKey) {
	isFirst := k.grants.Find(grant) == nil
	*k.grants.Add(grant) = isFirst && !call.Overtaken
}

// end ends the promise to release grant, unless the grant may have more than one promise.
func (k *promises) end(grant facts.MatchKey) {
	if unique := k.grants.Find(grant); unique != nil && *unique {
		k.grants.Delete(grant)
	}
}

func (k *promises) copyFrom(src *promises) { k.grants = append(k.grants[:0], src.grants...) }

func (k *promises) encode(e *facts.Encoder) {
	e.Uint(uint64(len(k.grants)))
	for _, g := range k.grants {
		e.MatchKey(g.MatchKey)
		e.Bool(g.Value)
	}
}
