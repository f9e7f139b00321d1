package invariant

import (
	"ticketing/checker/internal/check"
	"ticketing/client/demux"
	"ticketing/model/trace"
)

// Config describes the cluster that a trace comes from.
type Config struct {
	Nodes      int        // number of server nodes, at most trace.MaxNodes
	Clients    int        // number of clients, at most trace.MaxClients
	Keys       int        // number of lock keys
	QueueMax   int        // maximum number of waiters per key
	FirstToken uint64     // every granted token is greater than this
	DriftPPM   int64      // maximum drift of a node's clock, in parts per million
	ClientPPM  int64      // the same for a client's clock
	TimerLag   trace.Time // maximum lateness of a node's timer
	Addrs      []string   // the clients' configured addresses; address i belongs to node i % Nodes
	SecretSize int        // length of the right secret in bytes, which a report of a wrong digest mentions
	KeyNames   []string   // the keys as callers spell them, for reports; it may be nil

	Traits trace.Traits // what the clients declare about themselves

	// Policy has the options of the clients, with their defaults, if they are this module's core. They are then held to
	// its policy too. If it is nil, only the contract is checked.
	Policy *demux.Options
}

// A Score says what one run showed about each invariant.
type Score = check.Score
