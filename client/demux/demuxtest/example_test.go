package demuxtest_test

import (
	"fmt"
	"log"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/client/wire"
)

func Example() {
	newCore := demuxtest.New(demuxtest.BusyForTimedOut)
	core, err := newCore(demux.Options{Addrs: []string{"node1:7000"}})
	if err != nil {
		log.Fatal(err)
	}

	core.Step(0, &demux.Input{Kind: demux.InputAcquire, Op: 1, Key: "k", Lease: 1000})
	core.Step(0, &demux.Input{Kind: demux.InputOpened, Gen: 1})
	var effects []demux.Effect
	for _, text := range []string{"challenge nonce", "not-found leader check", "timed-out k, owner 1"} {
		core.Step(0, &demux.Input{Kind: demux.InputWrote, Gen: 1, N: wire.MaxFrame}) // ends the pending write, if any
		m, _ := wire.ParseText(text)
		effects = core.Step(0, &demux.Input{Kind: demux.InputReceived, Gen: 1, Data: wire.Append(nil, &m)})
	}
	fmt.Println(effects[0].Outcome)
	// Output: busy
}
