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
			// Substitute an operation that the analysis ignores, so that indices stay the same.
			*op = model.Op{Kind: model.Acquire, Outcome: model.NotSent, Key: op.Key, Call: op.Call, Return: op.Return}
		}
	}
	return numbered, notHeld
}

// compareHolders orders operations by key and holder. The holder is the token, or the process if there is no token.
func compareHolders(x, y *model.Op) int {
	if c := cmp.Or(cmp.Compare(x.Key, y.Key), cmp.Compare(x.Token, y.Token)); c != 0 || x.Token != 0 {
		return c
	}
	return cmp.Compare(x.Client, y.Client)
}
