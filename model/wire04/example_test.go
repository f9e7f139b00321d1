package wire04_test

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/model/wire04"
)

func Example() {
	frame := wire04.Append(nil, &wire.Message{Op: wire.OpAcquire, ID: 1, Wait: 2, Lease: 30, Key: []byte("printer")})

	var m wire.Message
	n, err := wire04.ParseRequest(frame, &m)
	fmt.Println(n, err)
	fmt.Println(m)
	// Output:
	// 20 <nil>
	// acquire printer, id 1, wait 2 s, lease 30 s
}
