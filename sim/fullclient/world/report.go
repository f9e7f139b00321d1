package world

import (
	"time"

	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/model"
)

// Report is what happened in a world, for those who judge it. All stamps are of one clock, and differ.
type Report struct {
	Clients []Client
	History model.History // what callers saw
	Commits []Commit
	Events  []Event // what the world did to its clients, and what it saw that must never happen

	Params        Params
	Length        time.Duration // simulated time until all clients were closed
	LeaderChanges int
	LeaseExpiries int
}

// Params holds the main parameters that the seed drew.
type Params struct {
	Nodes    int
	Clients  int
	Callers  int // total over all clients
	TLS      bool
	CallsFor time.Duration // no call starts later
	DelayMax time.Duration // maximum extra duration of a dial, read, write or close
	Net      clienttest.Faults
}

// Client is what one client did.
type Client struct {
	Core   demux.Options // with the secret
	Steps  []Step        // of its core
	Writes []uint64      // hashes of what it passed to the transport
}

// Step is an input of a core.
type Step struct {
	At    model.Stamp
	Now   demux.Time
	Input demux.Input
}

// Commit is a grant that the service committed, or its end by a release.
type Commit struct {
	At       model.Stamp
	Key      string
	Owner    uint64 // of the acquire
	Token    uint64
	Lease    uint32 // milliseconds, as granted
	Released bool   // this is the end
}

// Event is something that the world did or saw, in words.
type Event struct {
	At       model.Stamp
	Property string // that it violates; empty: none
	Text     string
}
