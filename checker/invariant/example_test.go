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
		{Kind: trace.AcquireCalled, Op: 1, Wait: 1000, Lease: 1000},
		{Kind: trace.DialStarted, Conn: 1},
		{Kind: trace.FrameWritten, Op: 1, Conn: 1, Frame: wire.OpAcquire, Owner: owner, Wait: 1000, Lease: 1000},
		{Kind: trace.FrameSent, Op: 1, Conn: 1, Frame: wire.OpAcquire, Owner: owner},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.NotSent},
	}

	c := invariant.New()
	c.Reset(invariant.Config{Nodes: 1, Clients: 1, Keys: 1})
	for _, e := range events {
		c.Observe(&e)
	}
	first := c.Failures()[0]
	fmt.Printf("%s: %s\n", first.Property, first.Notes[0])
	// Output: not-sent: the transport accepted at least one byte of its request
}
