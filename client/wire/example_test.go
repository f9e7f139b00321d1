package wire_test

import (
	"fmt"

	"ticketing/client/wire"
)

// The encoding of owner 10 contains a line feed (0x0a), which the parser does not mistake for the end of the frame.
func Example() {
	frame := wire.Append(nil, &wire.Message{Op: wire.OpAcquire, Key: []byte("k"), Owner: 10, Wait: 2, Lease: 30})
	fmt.Printf("% x\n", frame)

	var m wire.Message
	fmt.Println(wire.ParseRequest(frame[:13], &m))
	fmt.Println(wire.ParseRequest(frame, &m))
	fmt.Println(m)
	// Output:
	// 41 00 02 00 1e 00 00 00 00 00 00 00 0a 6b 0a
	// 0 <nil>
	// 15 <nil>
	// acquire k, owner 10, wait 2 s, lease 30 s
}
