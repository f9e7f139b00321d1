package wire_test

import (
	"fmt"

	"ticketing/client/wire"
)

func Example() {
	request := wire.AppendAcquire(nil, "invoices", "me-1", 1000, 30000)
	fmt.Printf("%q\n", request)

	// One read may end in the middle of a frame.
	received := []byte("A invoices me-1 42 30000\nT reports")
	var reply wire.Reply
	n, err := wire.ParseReply(received, &reply)
	fmt.Println(reply.Op, reply.Token, err)

	// The rest is incomplete, which is not an error.
	fmt.Println(wire.ParseReply(received[n:], &reply))
	// Output:
	// "A invoices me-1 1000 30000\n"
	// granted 42 <nil>
	// 0 <nil>
}
