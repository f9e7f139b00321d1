package network_test

import (
	"fmt"

	"ticketing/model/fault"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// always is an Injector that injects one fault at every opportunity.
type always fault.Fault

func (a always) Draw(_ choice.Source, f fault.Fault, _ int) int {
	if f == fault.Fault(a) {
		return 1
	}
	return 0
}

func (always) Inject(fault.Fault, network.Conn) {}

// This example sends a message over a network that always delivers one byte at a time.
func Example() {
	const client, server = 0, 1

	net := network.Net{Faults: always(fault.Trickle)}
	net.Reset(network.Options{}, 0)
	net.SetListening(server, true)

	var q clock.Queue
	q.Reset(net.Slots(), 0)
	var src choice.Seeded
	src.Reset(1)

	net.Dial(&q, &src, client, server)
	for slot, ok := q.Take(&src); ok; slot, ok = q.Take(&src) {
		switch e := net.Take(&q, &src, slot); e.Kind {
		case network.EventOpened:
			net.Write(&q, &src, e.Conn, network.Dialer, []byte("hi"))
		case network.EventReceived:
			fmt.Printf("server received %q\n", e.Data)
		}
	}

	// Output:
	// server received "h"
	// server received "i"
}
