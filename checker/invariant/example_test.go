package invariant_test

import (
	"fmt"

	"ticketing/checker/invariant"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A client reports NotSent although the transport accepted a byte of the request.
func Example() {
	owner := trace.Owner{N: 1}
	events := []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1},
		{Kind: trace.FrameWritten, Op: 1, Conn: 1, Frame: wire.OpAcquire, Owner: owner},
		{Kind: trace.FrameSent, Op: 1, Conn: 1, Frame: wire.OpAcquire, Owner: owner},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.NotSent},
	}

	for _, m := range invariant.All() {
		m.Reset(invariant.Config{Nodes: 1, Clients: 1, Keys: 1})
		for _, e := range events {
			if m.Wants(e.Kind) {
				m.Observe(&e)
			}
		}
		if f := m.Failure(); f != nil {
			fmt.Printf("%s (rule %s)\n", f.Property, f.Rule)
		}
	}
	// Output: not-sent-after-byte (rule not-sent)
}
