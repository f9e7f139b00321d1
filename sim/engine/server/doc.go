// Package server implements a Ticketing server as a pure state machine, for use by the simulator, package clienttest
// and ticketd. A server consists of nodes that accept requests and a shared, committed lock state that only the leader
// changes. There is no consensus protocol: the host appoints the leader, whose commits always succeed. The server
// speaks either wire 0.3 or wire 0.4 (without key sets).
//
// Unless the host injects a violation, the server satisfies the assumptions in client/PROTOCOL.md:
//
//   - Fencing tokens increase across all keys and are never reused (a-token).
//   - A lease is granted as requested and never expires early, as measured by the leader's clock (a-lease).
//   - Only the leader replies "timed out", "busy" or "not found", and only when it commits the request (a-final).
//   - An incomplete frame is never executed (a-line).
//
// The [Host] decides everything that the protocol leaves open. It must:
//
//  1. Set Server.Host, call Reset, and appoint a leader with BecomeLeader. Set Node.KnownLeader to inform followers. A
//     deposed leader keeps accepting requests, without committing them, until StepDown.
//  2. Call Begin, Open and Challenge for each connection, pass incoming bytes to Receive, and call Closed when it ends.
//  3. Call CommitNext once for each EventProposed, immediately or later.
//  4. When Deadline is reached, either call ExpireAll or call Expire until Expired returns 0. A host with many
//     keys may track each Event.Ends and call ExpireKey instead. Leases and waits never expire on their own.
//  5. Use a single monotonic global clock for all "now" arguments. Each node derives its local time from this clock.
//
// In method signatures, n is an index into Server.Nodes, and c is a slot: an index into Server.Sessions.
//
// A Server is plain data: CopyFrom clones it and AppendState fingerprints it. On wire 0.3, it stops allocating once its
// tables reach their working size. Every operation is at worst linear in the size of the tables.
package server
