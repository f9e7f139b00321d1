package invariant

import (
	"ticketing/checker/internal/check"
	"ticketing/client/demux"
	"ticketing/model/trace"
)

// Config describes the cluster that produced a trace.
type Config struct {
	Nodes      int        // number of server nodes, at most trace.MaxNodes
	Clients    int        // number of clients, at most trace.MaxClients
	Keys       int        // number of lock keys
	QueueMax   int        // maximum number of waiters per key
	FirstToken uint64     // every granted token is greater than this
	DriftPPM   int64      // maximum drift of a node's clock, in parts per million
	ClientPPM  int64      // maximum drift of a client's clock, in parts per million
	TimerLag   trace.Time // how late a node's timer may fire
	Addrs      []string   // the clients' configured addresses; address i belongs to node i % Nodes
	SecretSize int        // length of the correct secret in bytes, for reporting an incorrect digest
	KeyNames   []string   // the key strings that callers use, for reports; may be nil
	ByLease    bool       // the trace attributes acquire frames to calls by their key and lease; for reports

	Traits trace.Traits // the clients' declared features and timing bounds

	// Policy enables the policy checks, which apply only to this module's own client. Set it to the client's options,
	// with defaults applied. If Policy is nil, clients are checked only against the contract.
	Policy *demux.Options
}

// A Score records which invariants a run exercised and which it violated.
type Score = check.Score
