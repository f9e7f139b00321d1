package model_test

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
)

// A lock is granted again long before its lease expires. That is linearizable only if the release in between may have
// taken effect.
func Example() {
	at := func(ms int64) model.Stamp { return model.Stamp{Seq: ms, At: ms * 1e6} }

	for _, outcome := range []model.Outcome{model.Released, model.Indeterminate, model.NotSent} {
		h := model.History{Keys: []string{"printer"}, Ops: []model.Op{
			{Kind: model.Acquire, Outcome: model.Granted, Token: 1, Lease: 1000, Call: at(1), Return: at(2)},
			{Kind: model.Release, Outcome: outcome, Token: 1, Call: at(3), Return: at(4)},
			{Kind: model.Acquire, Outcome: model.Granted, Token: 2, Lease: 1000, Call: at(5), Return: at(6)},
		}}
		ok := porcupine.CheckOperations(model.Lock(h.Header), h.Operations())
		fmt.Printf("release %v: linearizable = %v\n", outcome, ok)
	}
	// Output:
	// release released: linearizable = true
	// release indeterminate: linearizable = true
	// release not-sent: linearizable = false
}
