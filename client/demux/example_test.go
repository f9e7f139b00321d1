package demux_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// This example plays both the I/O loop and the server for one acquire.
func Example() {
	addrs := []string{"node1:5225"}
	m, err := demux.New(demux.Options{Addrs: addrs, Secret: "secret", OwnerBase: 100})
	if err != nil {
		log.Fatal(err)
	}

	var written int
	step := func(in demux.Input) {
		for _, e := range m.Step(0, &in) {
			switch e.Kind {
			case demux.EffectDial:
				fmt.Println("dial", addrs[e.Addr])
			case demux.EffectWrite:
				fmt.Println("write", len(e.Data), "bytes")
				written = len(e.Data)
			case demux.EffectComplete:
				fmt.Println("operation", e.Op, e.Outcome, "with token", e.Token)
			}
		}
	}
	receive := func(msg wire.Message) {
		fmt.Println("receive", msg)
		step(demux.Input{Kind: demux.InputReceived, Gen: 1, Data: wire.Append(nil, &msg)})
	}

	step(demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "invoices", Wait: 1000, Lease: 30000})
	step(demux.Input{Kind: demux.InputOpened, Gen: 1})

	// The client answers the challenge with its digest and a leader check.
	receive(wire.Message{Op: wire.OpChallenge, Key: []byte(wire.ChallengeName), Text: []byte("nonce")})
	step(demux.Input{Kind: demux.InputWrote, Gen: 1, N: written})

	// Once the check is answered, it sends the acquire.
	receive(wire.Message{Op: wire.OpNotFound, Key: []byte(wire.LeaderCheckKey), Token: wire.LeaderCheckToken})
	step(demux.Input{Kind: demux.InputWrote, Gen: 1, N: written})
	receive(wire.Message{Op: wire.OpGranted, Key: []byte("invoices"), Owner: 101, Token: 42})
	// Output:
	// dial node1:5225
	// receive challenge
	// write 76 bytes
	// receive not-found leader check
	// write 22 bytes
	// receive granted invoices, token 42, owner 101
	// operation 1 granted with token 42
}
