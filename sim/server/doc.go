// Package server is a Ticketing service as a pure machine: nodes that take requests, and the committed state of all
// locks, which only the leader changes. Simulated worlds and package clienttest run it. It runs no consensus protocol:
// its driver says which node leads, and a commit of the leader always succeeds.
//
// It keeps what the protocol assumes of a service:
//
//   - tokens grow over all keys and are never used again (a-token);
//   - a lease ends no earlier than its length after the grant, by the clock of the leader (a-lease);
//   - the leader sends T, B and N as it commits (a-final);
//   - a line without its end is not executed (a-line).
//
// What the protocol leaves open, the Driver decides.
//
// The duties of a driver:
//
//  1. Set Service.Driver, and Reset the service. No node leads yet: BecomeLeader makes one the leader, ClearLeader
//     leaves none. The other nodes learn the leader through Node.KnownLeader. An old leader learns that it does not
//     lead through StepDown, now or later: until then it takes requests and commits none.
//  2. Begin and Open a session for each connection, give what arrives to Receive, and call Closed when the connection
//     has ended. What the service sends goes to the Driver.
//  3. After each EventProposed call CommitNext once for that node, at once or later.
//  4. At Deadline call Expire, as long as something has Expired. Leases and waits end there and nowhere else.
//  5. All instants are of one clock, and never go back. Each node has a clock of its own beside it.
//
// A Service is plain data: CopyFrom clones it, AppendState identifies it. It allocates nothing once its tables are
// warm. The cost of an operation grows with the number of locks that are held and of acquires that are queued.
package server
