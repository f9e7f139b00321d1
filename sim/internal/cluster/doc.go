// Package cluster is a simulated lock service with its clients, callers and network, in which the client core that ships
// runs unchanged. It runs one world and records it; it judges nothing.
//
// A World has these parts:
//
//   - clients: each runs a core, with a clock of its own, and does the job of the real shell;
//   - callers: they acquire and release locks through a client, and sometimes cancel;
//   - servers: they run the lock service (package service) on several nodes, and elect its leader;
//   - the network (package network), which delays, splits and loses bytes;
//   - the nemesis, which pauses and crashes processes, resets connections and sets clocks;
//   - byzantine replies: what no correct service sends.
//
// # What worlds vary
//
// Worlds vary in everything that their Params name. A scenario (package scenario) draws them. After HealAt the faults
// stop, and the world must come to rest.
//
//   - Sizes: 1 to 5 nodes, 1 to 3 clients, 1 to 12 keys, and few callers, so that most worlds take less than a
//     millisecond and a short story remains of a failure. Now and then a client has 200 or 1,100 callers, as many keys,
//     and tables of their default sizes.
//   - Times: most things take milliseconds. In some worlds waits and leases last up to 2^31-1 ms, back-offs an hour,
//     and partitions days. Some services refuse a client until the faults stop, so that its back-off reaches the cap.
//   - Meetings: old connections can end, answer or open seconds late, while the next ones work. In some worlds
//     everything takes one of few times, so that much happens in the same nanosecond. Meeting lists what has to meet.
//   - Ages: in some worlds clocks, owners, dials, tokens and operations begin near the end of a width of 31, 32, 53, 63
//     or 64 bits.
//   - Names: most are short. Some are as long as they can be. In some worlds keys, prefixes and addresses differ in one
//     byte only, and each node has many addresses.
//   - Faults: each is on or off in a world, and happens rarely or often. Package network lists those of connections.
//
// Package checker counts what only some worlds show. A counter that stays 0 fails a sweep.
//
// # What worlds never do
//
//   - Nodes run no consensus protocol, and a committed grant is never lost, except where a scenario says so. The client
//     could not tell the difference. Package service is the service that the protocol assumes.
//   - Clocks of nodes do not jump, and drift by 2 % at most: assumption a-lease.
//   - Bytes are not changed or reordered on their way: TCP and TLS prevent that. A false reply comes from a node.
//   - At most one process is paused, one node is down and one direction is blocked at a time. More of them hide each
//     other, and a client meets the same events one after the other.
//   - Callers release a grant with its own key and token only: package client has no other way. They give no wrong
//     arguments: package checker checks that apart from the worlds, with the options, names, frames and states.
//   - At most 1,100 requests wait at a time, and the table of held grants is full only at sizes below its default of
//     4,096: such a world would take as long as 4,000 others.
//   - No counter passes its greatest value. An owner of each nanosecond would take 584 years.
//   - Sockets, goroutines and contexts do not exist here. Package client has tests of its own.
//
// # What holds in every world
//
// A world never reads a clock, starts no goroutine and depends on no map order. Every open decision is a choice of one
// choice.Source, and the same answers give the same run on every machine. The service keeps the assumptions of the
// protocol, except in the scenarios that violate one on purpose (AssumptionFault).
//
// What happens is emitted as events (package event), in order. Listeners observe them: a Recorder makes the history of
// what callers saw, and audits compare what the client did with what happened.
//
// A core that violates the duties of a core (it writes on a connection that is not open, or dials an address that is
// not configured) ends the world: it panics with Misuse.
package cluster
