// Package cluster is the event loop of the simulator. It runs any adapter.Client against a simulated server and
// network, and emits a trace. It feeds the trace to the invariant checker and to its listeners.
//
// A [Cluster] consists of:
//
//   - the workload: callers that acquire, hold and release locks, and sometimes cancel;
//   - the clients: each is a process with a clock of its own;
//   - the network (package network), which delays, splits and loses bytes;
//   - the nodes of the lock server (package server), with leader election and optional Byzantine replies;
//   - the nemesis, which pauses and crashes processes, resets and partitions connections, and makes clocks jump.
//
// # What varies
//
// Package scenario draws the [Params] of each run. The faults come in bursts, and a healthy period between two lasts
// until some locks have been granted. After the last acquire and burst, the cluster must become quiescent. In one run
// of eight, a client must first show that it can get a free lock again. Slow clients get smaller and shorter runs than
// those described here.
//
//   - Sizes and limits are log-uniform. Most runs have 16 to 64 operations, 1 to 3 clients, and up to 8 callers and
//     keys, so that they take less than a millisecond and counterexamples are short. One in 22 has up to 16,384
//     operations, 256 callers per client and 256 keys. Occasionally up to 1,024 callers start at once.
//   - Order: the leader may commit requests in any order, and a node may hold back a reply while later ones pass.
//   - Times: most delays are milliseconds. In some runs waits and leases last up to 65,535 s, back-offs an hour, and
//     partitions days. Some servers reject a client throughout a burst, so that its back-off reaches the cap.
//   - Overlaps: an old connection can open, deliver or end seconds late, while its successors are in use. Some runs
//     use only a few distinct delays, so that many events coincide.
//   - Counters: in some runs clocks, owners, dials, tokens and operation IDs start near a boundary of 31, 32, 53, 63 or
//     64 bits.
//   - Names: most are short, some have the maximum length. In some runs keys and addresses differ
//     in a single byte, and each node has many addresses.
//   - The wire: owners, tokens and times contain line feeds, reads end anywhere, and nodes send keep-alives. A
//     challenge can be late, malformed or missing, and a client can have the wrong secret.
//   - Broken nodes: a minority may freeze or stay down for good, or pass the leader check and then fail every request.
//     A node may also be slow throughout a burst.
//   - Faults: each is disabled, rare or frequent in a given run (swarm testing). Package fault has their table.
//
// Coverage probes count the rare situations. A long sweep fails if it never hits one of them.
//
// # Wire 0.4
//
// The traits of the client select the wire. On 0.4 there are 1, 3 or 5 nodes, a wait of 0 is a try-lock, and nodes
// answer I both to requests that they have lost and to some that they have committed. The trace translates request IDs
// into keys and owners, so its observers need not know the wire. No caller asks for a key set.
//
// # What is not simulated
//
//   - Consensus. A committed grant is never lost unless a fault of the self-test breaks that assumption. A client
//     cannot observe how the nodes agree.
//   - Node clocks that jump, or drift by more than 2% (assumption a-lease), with the same exception.
//   - Bytes that are corrupted or reordered in transit, which TCP and TLS prevent. Only nodes forge replies.
//   - More than one pause, one crashed node or one partition at a time. Simultaneous faults mask each other, and a
//     client sees the same events when they come in sequence.
//   - Invalid arguments, or releases with the key or token of another grant. Unit tests cover the former, and package
//     client makes the latter impossible.
//   - More than 1,024 callers per client, or a full table of held grants at its default size of 4,096.
//   - Overflow of a token or dial counter, which would take 584 years at one per nanosecond. Owners do wrap around.
//   - Real sockets, and threads that run in parallel.
//
// # Determinism
//
// A cluster reads no clock, starts no goroutine and depends on no map order. Every decision is a draw from one
// choice.Source, and equal draws produce equal runs on every machine.
//
// # What is assumed of a client
//
// Only the contract of adapter.Client; a client that breaks it, for example by writing to a closed connection, ends the
// run. Frames are parsed from the byte stream, however the client divides it into writes. Owners are opaque: the server
// echoes the number that a client wrote. Either the client says which call an owner belongs to, or the workload makes
// the key and lease of each call unique.
package cluster
