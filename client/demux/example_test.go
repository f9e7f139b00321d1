package demux_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
)

// This example plays both the driver and the server for one acquire.
func Example() {
	addrs := []string{"node1:7000"}
	m, err := demux.New(demux.Options{Addrs: addrs, Credential: "secret", Prefix: "me"})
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
				fmt.Printf("write %q\n", e.Data)
				written = len(e.Data)
			case demux.EffectComplete:
				fmt.Println("operation", e.Op, e.Outcome, "with token", e.Token)
			}
		}
	}

	step(demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "invoices", Wait: 1000, Lease: 30000})
	step(demux.Input{Kind: demux.InputOpened, Gen: 1})
	step(demux.Input{Kind: demux.InputWrote, Gen: 1, N: written})
	step(demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("A invoices me-1 42 30000\n")})
	// Output:
	// dial node1:7000
	// write "H 1 secret\nA invoices me-1 1000 30000\n"
	// operation 1 granted with token 42
}
