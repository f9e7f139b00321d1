// Package cluster is the event loop of the simulator. It runs any adapter.Client against a simulated server and
// network, and emits a trace. It feeds the trace to the invariant checker and to its listeners, such as the one of
// package recorder, which builds the history.
//
// A [Cluster] consists of:
//
//   - the workload: callers that acquire, hold and release locks, and sometimes cancel;
//   - the clients: each is a process with a clock of its own;
//   - the network (package network), which delays, splits and loses bytes;
//   - the nodes of the lock server (package server), with leader election and optional Byzantine replies;
//   - the nemesis, which pauses and crashes processes, resets and partitions connections, and makes clocks jump.
//
// .github/CONTRIBUTING.md has the glossary. The last section says how this package names its own parts.
//
// # What varies
//
// Package scenario draws the [Params] of each run. The faults come in bursts, and a healthy period between two lasts
// until some locks have been granted. After the last acquire and burst, the cluster must become quiescent. In three of
// four runs with faults, every client must first go through a recovery phase. In one run of four, the clients are
// closed only after a long time without calls. Clients that are slow to simulate, such as real processes, get smaller
// and shorter runs than those described here.
//
//   - Sizes and limits are log-uniform. Most runs have 16 to 64 operations, 1 to 3 clients, and up to 8 callers and
//     keys, so that they take less than a millisecond and counterexamples are short. One in 22 has up to 16,384
//     operations, 256 callers per client and 256 keys. Occasionally up to 1,536 callers start at once, and
//     faults strike the write that carries all their requests.
//   - Options: this module's client has its default options in three runs of ten, whose faults last long enough to
//     reach the default timeouts. In the others it has small tables and short timeouts.
//   - Order: the leader may commit requests in any order, and a node may hold back a reply while later ones pass.
//   - Times: most delays are milliseconds. In some runs waits and leases last up to 65,535 s, back-offs an hour, and
//     partitions days. Some servers reject a client throughout a burst, so that its back-off reaches the cap. Some
//     callers ask for a wait of hours, with a deadline in seconds.
//   - Overlaps: an old connection can open, deliver or end seconds late, while its successors are in use. Some runs
//     use only a few distinct delays, so that many events coincide.
//   - Counters: in some runs clocks, owners, dial counters, tokens and operation IDs start near a boundary of 31, 32,
//     53, 63 or 64 bits.
//   - Names: most are short, some have the maximum length. In some runs keys and addresses differ
//     in a single byte, and each node has many addresses.
//   - The wire: owners, tokens and times contain line feeds, reads end anywhere, and nodes send keep-alives. A
//     challenge can be late, malformed or missing, and a client can have the wrong secret.
//   - Broken nodes: a minority may freeze or stay down for good, answer everything with an error, or pass the leader
//     check and then fail every request. A node may also be slow throughout a burst. The leader may be slow to send its
//     challenge throughout the run, as far as the client declares that it can cope.
//   - Faults: each is disabled, rare or frequent in a given run (swarm testing). Package fault has their table.
//
// Coverage probes count the rare situations. A long sweep fails if it never hits one of them.
//
// # Wire 0.4
//
// There are two wire formats, 0.3 and 0.4, and the traits of the client select one. On wire 0.3, a reply repeats the
// key and the owner or token of its request. On wire 0.4, it repeats only a request ID. The trace translates these IDs
// into keys and owners, so its observers need not know the wire.
//
// On wire 0.4 there are 1, 3 or 5 nodes, a wait of 0 is a try-lock, and nodes answer I both to requests that they have
// lost and to some that they have committed. No caller asks for a key set, which is several locks in one request.
//
// # What is not simulated
//
//   - Consensus. A committed grant is never lost unless a fault of the self-test breaks that assumption. A client
//     cannot observe how the nodes agree.
//   - Node clocks that jump, or drift by more than 2% (assumption a-lease). Only the self-test makes one jump.
//   - Bytes that are corrupted or reordered in transit, which TCP and TLS prevent. Only nodes forge replies.
//   - More than one pause, one crashed node or one partition at a time. Simultaneous faults mask each other, and a
//     client sees the same events when they come in sequence.
//   - Invalid arguments, or releases with the key or token of another grant. Unit tests cover the former, and package
//     client makes the latter impossible.
//   - More than 1,536 callers per client, or a full table of held grants at its default size of 4,096.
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
// Only the rules of the interface adapter.Client; a client that breaks them, for example by writing to a closed
// connection, ends the run. Frames are parsed from the byte stream, however the client divides it into writes. Owners
// are opaque: the server echoes the number that a client wrote.
//
// The checkers need to know for which call an acquire frame was written. A client that implements adapter.Attributor
// says so. For any other client, the workload gives each open acquire a different pair of key and lease, called its
// tag, by which the frame is recognized.
//
// # Names in this package
//
// Frames are named by their letters, and "rule redact" or "assumption a-lease" by their IDs, as in client/PROTOCOL.md
// and client/POLICY.md.
//
//   - A session is a node's end of a connection. A proposal is a request that a node has accepted and not yet
//     committed. A deposed leader has been replaced, and does not know it yet.
//   - The model checker clones the cluster, and recognizes a state that it has seen by its encoding. Struct tags such
//     as state:"own" say why a field need not be copied or encoded; package state explains them.
//   - The event queue has a slot for each thing that can be scheduled. To arm a slot is to give it a window of time in
//     which it will fire. A step of the cluster fires one slot. A step of a client passes it one input, and performs
//     the effects that it returns. A turn is a step in which a caller or the nemesis acts.
//   - An event is built in one shared variable. A method whose name starts with "begin" and that returns an event
//     starts it, and emit or inject sends it to the observers.
//   - A round of a caller consists of an acquire and the releases of its grant. These calls are the parts of the round.
//     A call is open until it returns. A release joins another if it starts while that is open.
//   - In the recovery phase, at the end of most runs, every client must get a free lock and then serve ordinary calls;
//     recovery.go has its stages. In a rest, all callers pause for so long that whatever a client still keeps can be
//     examined for leaks.
//   - An incarnation of a client lasts from its start to its crash. The cluster calls enter before it runs code of a
//     client and leave afterwards, so that it knows whom to blame for a panic.
//   - At each opportunity for a fault, the code draws whether it strikes. To inject a fault is to count it and report
//     it in the trace; the code that asked carries it out. The method "draws" only makes the draw, "inject" only
//     injects, and "strikes" does both. A method whose name starts with "maybe" acts only if a fault calls for it.
//   - A family is a fault that comes in several variants, such as the ways to tamper with a reply. When the family
//     strikes, one of its variants is chosen, and the trace names that.
//   - To taint a token or an owner is to tell the checkers that a forged reply has affected it, so that they do not
//     blame a client that believes the reply.
package cluster
