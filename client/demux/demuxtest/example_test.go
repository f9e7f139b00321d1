package demuxtest_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
)

func Example() {
	newCore := demuxtest.New(demuxtest.BusyForTimedOut)
	core, err := newCore(demux.Options{Addrs: []string{"node1:7000"}, Credential: "secret", Prefix: "me"})
	if err != nil {
		log.Fatal(err)
	}

	core.Step(0, &demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "k", Lease: 1000})
	core.Step(0, &demux.Input{Kind: demux.InputOpened, Gen: 1})
	effects := core.Step(0, &demux.Input{Kind: demux.InputReceived, Gen: 1, Data: []byte("T k me-1\n")})
	fmt.Println(effects[0].Outcome)
	// Output: busy
}
