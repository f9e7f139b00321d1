package model

import (
	"fmt"
	"iter"

	"github.com/anishathalye/porcupine"
)

// Operations converts the history into Porcupine operations for the [Lock] model. The result points into h.Ops.
//
// The history must be valid (see package history). Porcupine's running time is exponential in the number of concurrent
// operations. For large histories, use package checker, which has no such limitation.
func (h *History) Operations() []porcupine.Operation {
	var operations []porcupine.Operation
	for op, outcome := range h.Outcomes() {
		operations = append(operations, Operation(op, outcome))
	}
	return operations
}

// Operation converts op and its outcome into a Porcupine operation, using history positions as timestamps.
func Operation(op *Op, outcome Outcome) porcupine.Operation {
	return porcupine.Operation{
		ClientId: int(op.Client),
		Input:    op,
		Output:   outcome,
		Call:     op.Call.Seq,
		Return:   op.Return.Seq,
	}
}

// Outcomes yields every operation along with the outcome that the model should check. This is normally the recorded
// outcome, with the following exceptions:
//
//   - An operation whose reply may be forged (see [Taint]) becomes Indeterminate, because the reply proves nothing.
//   - A client-initiated release (see [Op.Lane]) becomes Indeterminate if the history has no matching grant.
//   - A client-initiated release becomes NotSent if a caller received the grant and has not yet asked to release it.
//     The caller still relies on the lock, so the model must treat it as held.
//   - An Indeterminate acquire becomes Granted if its grant arrived after the caller gave up.
//
// Outcomes also yields an Indeterminate release for each request that the history implies but does not list:
//
//   - the first attempt of a resent release that returned NotFound
//   - the client's release of a late grant, if the history omits client-initiated releases
func (h *History) Outcomes() iter.Seq2[*Op, Outcome] {
	return func(yield func(*Op, Outcome) bool) {
		tainted := h.tainted()
		grants := h.laneGrants()
		for i := range h.Ops {
			op := &h.Ops[i]
			outcome := op.Outcome
			impliedRelease := Never

			switch {
			case (op.Token != 0 || outcome == TimedOut) && tainted[Taint{Token: op.Token, Key: op.Key}]:
				outcome = Indeterminate
			case op.Lane && !grants[grantOf(op)].recorded:
				outcome = Indeterminate
			case op.Lane && !grants[grantOf(op)].allowsLaneRelease(op.Call):
				outcome = NotSent
			case outcome == NotFound && op.Attempts > 1:
				impliedRelease = op.Call
			case outcome == Indeterminate && op.Kind == Acquire && op.Token != 0:
				outcome = Granted
				if !h.Header.LaneRecorded {
					impliedRelease = op.Return
				}
			}

			if !yield(op, outcome) {
				return
			}
			if impliedRelease != Never && !yield(unansweredRelease(op, impliedRelease), Indeterminate) {
				return
			}
		}
	}
}

// tainted returns the key and token pairs whose replies may be forged. Token 0 represents all timeouts on the key.
func (h *History) tainted() map[Taint]bool {
	set := map[Taint]bool{}
	for _, t := range h.Taints {
		set[t] = true
		set[Taint{Key: t.Key}] = true
	}
	return set
}

// unansweredRelease returns a release of op's token that never returns.
func unansweredRelease(op *Op, call Stamp) *Op {
	return &Op{
		Kind:     Release,
		Outcome:  Indeterminate,
		Client:   op.Client,
		Key:      op.Key,
		Token:    op.Token,
		Call:     call,
		Return:   Never,
		Attempts: op.Attempts,
	}
}

// IsImplied reports whether op is a release that [History.Outcomes] added to the recorded operations.
func (op *Op) IsImplied() bool { return op.Return == Never }

func partitionByKey(history []porcupine.Operation) [][]porcupine.Operation {
	var partitions [][]porcupine.Operation
	index := map[int32]int{}
	for _, o := range history {
		key := o.Input.(*Op).Key
		if _, ok := index[key]; !ok {
			index[key] = len(partitions)
			partitions = append(partitions, nil)
		}
		partitions[index[key]] = append(partitions[index[key]], o)
	}
	return partitions
}

// describeOperation labels an operation in Porcupine's visualization. It gives the recorded outcome, and adds the
// outcome that the model checks if the two differ; see [History.Outcomes].
func describeOperation(input, output any) string {
	op := input.(*Op)
	var text string
	switch {
	case op.IsImplied() && op.Attempts > 1:
		return fmt.Sprintf("first attempt of release #%d (implied: it may have freed the lock)", op.Token)
	case op.IsImplied():
		return fmt.Sprintf("release of the late grant #%d (implied: it may have freed the lock)", op.Token)
	case op.Token == 0 || op.Kind == Acquire && op.Outcome == Indeterminate:
		text = fmt.Sprintf("%v → %v", op.Kind, op.Outcome)
	case op.Kind == Acquire:
		text = fmt.Sprintf("%v → %v #%d", op.Kind, op.Outcome, op.Token)
	case op.Lane:
		text = fmt.Sprintf("release #%d for no caller → %v", op.Token, op.Outcome)
	default:
		text = fmt.Sprintf("%v #%d → %v", op.Kind, op.Token, op.Outcome)
	}

	switch {
	case output == op.Outcome && op.Outcome == NotFound && op.Attempts > 1:
		return fmt.Sprintf("%s after %d attempts", text, op.Attempts)
	case output == op.Outcome:
		return text
	case output == Granted:
		return fmt.Sprintf("%s (counts as granted #%d: the grant arrived late)", text, op.Token)
	case output == NotSent:
		return text + " (does not count: a caller relied on the lock)"
	case op.Lane:
		return text + " (counts as indeterminate: its grant is forged or not recorded)"
	}
	return text + " (counts as indeterminate: the reply may be forged)"
}
