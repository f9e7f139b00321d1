package checker

import (
	"cmp"
	"slices"

	"ticketing/model"
)

// numberGrants returns a copy of h, whose tokens are unordered, with tokens that increase in the order in which the
// acquires returned. Each release and renewal gets the token of its grant.
//
// notHeld lists the releases and renewals that succeeded although their process had never acquired the lock.
func numberGrants(h *model.History) (numbered *model.History, notHeld []opIndex) {
	h = fillInTokens(h)
	numbered = new(*h)
	numbered.Header.Tokens = model.TokensByKey
	numbered.Ops = slices.Clone(h.Ops)
	numbered.Taints = nil

	// Visit the operations holder by holder, each in call order.
	order := make([]opIndex, len(h.Ops))
	for i := range order {
		order[i] = opIndex(i)
	}
	slices.SortFunc(order, func(i, j opIndex) int {
		return cmp.Or(compareHolders(&h.Ops[i], &h.Ops[j]), cmp.Compare(h.Ops[i].Call.Seq, h.Ops[j].Call.Seq))
	})

	var token uint64   // number of the holder's latest grant, or 0
	var ambiguous bool // whether the holder may also have a grant that it never learned of
	for n, i := range order {
		if n > 0 && compareHolders(&h.Ops[order[n-1]], &h.Ops[i]) != 0 {
			token = 0
			ambiguous = false
		}

		op := &numbered.Ops[i]
		succeeded := op.Outcome == model.Released || op.Outcome == model.Renewed
		switch {
		case op.Outcome == model.Granted || op.Kind == model.Acquire && op.Token != 0:
			token = uint64(op.Return.Seq)
			op.Token = token
		case op.Kind == model.Acquire:
			ambiguous = ambiguous || op.Outcome == model.Indeterminate
		case token != 0:
			op.Token = token
			if succeeded && ambiguous {
				op.Outcome = model.Indeterminate // it may have applied to the unknown grant
			}
		default:
			// The history has no grant for op. If op names a token, the grant may predate the recording.
			if succeeded && !ambiguous && op.Token == 0 {
				notHeld = append(notHeld, i)
				continue
			}
			if op.Token != 0 && op.Outcome != model.Indeterminate {
				numbered.Taints = append(numbered.Taints, model.Taint{Key: op.Key}) // that grant can explain timeouts
			}
			*op = inert(op)
		}
	}
	return numbered, notHeld
}

// fillInTokens returns h, or a copy in which each release and renewal without a token has the token of its process's
// latest grant.
func fillInTokens(h *model.History) *model.History {
	lacksToken := func(op model.Op) bool { return op.Kind != model.Acquire && op.Token == 0 }
	if len(h.OpaqueTokens) == 0 || !slices.ContainsFunc(h.Ops, lacksToken) {
		return h
	}

	filled := new(*h)
	filled.Ops = slices.Clone(h.Ops)
	byCall := make([]*model.Op, len(h.Ops))
	for i := range byCall {
		byCall[i] = &filled.Ops[i]
	}
	slices.SortFunc(byCall, func(x, y *model.Op) int { return x.Call.Compare(y.Call) })

	type holder struct{ key, process int32 }
	latest := map[holder]uint64{}
	ambiguous := map[holder]bool{} // the process may also have a grant that it never learned of
	for _, op := range byCall {
		switch who := (holder{op.Key, op.Client}); {
		case lacksToken(*op):
			op.Token = latest[who]
			if ambiguous[who] && (op.Outcome == model.Released || op.Outcome == model.Renewed) {
				op.Outcome = model.Indeterminate
			}
		case op.Outcome == model.Granted || op.Kind == model.Acquire && op.Token != 0:
			latest[who] = op.Token
		case op.Kind == model.Acquire && op.Outcome == model.Indeterminate:
			ambiguous[who] = true
		}
	}
	return filled
}

// inert returns an operation without any effect that can take the place of op, so that indices stay the same.
func inert(op *model.Op) model.Op {
	return model.Op{Kind: model.Acquire, Outcome: model.NotSent, Key: op.Key, Call: op.Call, Return: op.Return}
}

// compareHolders orders operations by key and holder. The holder is the token, or the process if there is no token.
func compareHolders(x, y *model.Op) int {
	if c := cmp.Or(cmp.Compare(x.Key, y.Key), cmp.Compare(x.Token, y.Token)); c != 0 || x.Token != 0 {
		return c
	}
	return cmp.Compare(x.Client, y.Client)
}
