package adapter_test

import (
	"fmt"
	"log"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
)

// optimist is a buggy client that grants every lock without asking the server.
type optimist struct{}

func (optimist) Start(trace.Time, *adapter.Setup) error { return nil }
func (optimist) Deadline() trace.Time                   { return trace.Never }

func (optimist) Step(_ trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if in.Kind == adapter.Acquire {
		return []adapter.Effect{{Kind: adapter.Return, Op: in.Op, Outcome: trace.Granted, Token: 1}}, nil
	}
	return []adapter.Effect{{Kind: adapter.Return, Op: in.Op, Outcome: trace.Released}}, nil
}

func Example() {
	runner := sim.NewRunner(&adapter.Adapter{
		Name:   "optimist",
		New:    func() adapter.Client { return optimist{} },
		Traits: func(any) trace.Traits { return trace.Traits{} },
	})
	res, err := runner.Run(1, sim.Config{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.Verdict)
	// Output: violation
}
