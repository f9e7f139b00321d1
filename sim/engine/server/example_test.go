package server_test

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// printHost is a fault-free Host for a single key. It prints the replies to requests.
type printHost struct{}

func (printHost) Resolve(int32, *wire.Message) int32              { return 0 }
func (printHost) AppendKey(dst []byte, _ int32) []byte            { return append(dst, "ledger"...) }
func (printHost) Decide(server.Decision) bool                     { return false }
func (printHost) TokenGap() uint64                                { return 0 }
func (printHost) LeaseTime(_ uint64, lease clock.Time) clock.Time { return lease }
func (printHost) Observe(*server.Event)                           {}
func (printHost) Reply(_ int32, m *wire.Message, _ []byte)        { fmt.Println(m) }
func (printHost) Write(int32, []byte)                             {}
func (printHost) Close(int32)                                     {}

// Owner 0 gets the lock for 30s. Owner 1 queues, and gets the next fencing token when that lease expires.
func Example() {
	s := server.Server{Host: printHost{}}
	s.Reset(&server.Options{
		Addrs:        []string{"node:1"},
		Secret:       "secret",
		Conns:        1,
		ProposalsMax: 8,
		QueueMax:     8,
		WaitersMax:   8,
	})

	const start clock.Time = 0
	const node, conn = 0, 0
	s.BecomeLeader(start, node)
	s.Begin(conn, node)
	s.Open(conn)

	nonce := []byte("use-a-random-one")
	s.Challenge(conn, nonce)
	digest := wire.Digest("secret", nonce)
	s.Receive(conn, wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: digest[:]}))

	for owner := range uint64(2) {
		acquire := wire.Message{Op: wire.OpAcquire, Key: []byte("ledger"), Owner: owner, Wait: 60, Lease: 30}
		s.Receive(conn, wire.Append(nil, &acquire))
		s.CommitNext(start, node)
	}

	fmt.Printf("at %ds:\n", s.Deadline()/clock.Second)
	s.Expire(s.Deadline(), 0)
	// Output:
	// granted ledger, token 1, owner 0
	// at 30s:
	// granted ledger, token 2, owner 1
}
