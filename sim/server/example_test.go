package server_test

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// printDriver is a fault-free Driver for a single key and one-letter owners. It prints every frame.
type printDriver struct{}

func (printDriver) Resolve(_ int32, r *wire.Request) (key int32, owner server.Owner) {
	if r.Op == wire.OpAcquire {
		owner.N = uint64(r.Owner[0])
	}
	return 0, owner
}

func (printDriver) AppendKey(dst []byte, _ int32) []byte            { return append(dst, "ledger"...) }
func (printDriver) AppendOwner(dst []byte, o server.Owner) []byte   { return append(dst, byte(o.N)) }
func (printDriver) Decide(server.Decision) bool                     { return false }
func (printDriver) TokenGap() uint64                                { return 0 }
func (printDriver) LeaseTime(_ uint64, lease clock.Time) clock.Time { return lease }
func (printDriver) Observe(*server.Event)                           {}
func (printDriver) Reply(_ int32, frame []byte)                     { fmt.Printf("%s", frame) }
func (printDriver) Write(_ int32, frame []byte)                     { fmt.Printf("%s", frame) }
func (printDriver) Close(int32)                                     {}

// Owner x gets the lock for 100ms. Owner y queues, and gets the next fencing token when that lease expires.
func Example() {
	s := server.Server{Driver: printDriver{}}
	s.Reset(&server.Options{
		Addrs:        []string{"node:1"},
		Credential:   "secret",
		Conns:        1,
		ProposalsMax: 8,
		QueueMax:     8,
		WaitersMax:   8,
		LeaseCap:     1000,
	})

	const start clock.Time = 0
	const node, conn = 0, 0
	s.BecomeLeader(start, node)
	s.Begin(conn, node)
	s.Open(conn)

	s.Receive(conn, []byte("H 1 secret\nA ledger x 0 100\nA ledger y 500 100\n"))
	s.CommitNext(start, node)
	s.CommitNext(start, node)

	fmt.Printf("at %dms:\n", s.Deadline()/clock.Millisecond)
	s.Expire(s.Deadline(), 0)
	// Output:
	// A ledger x 1 100
	// at 100ms:
	// A ledger y 2 100
}
