// Package server implements a Ticketing server as a pure state machine: a set of nodes that accept requests, and the
// committed state of all locks, which only the leader changes. The simulator, package clienttest and ticketd all run
// it. It has no consensus protocol: the host appoints the leader, and the leader's commits always succeed. It
// speaks wire 0.3, or wire 0.4 without key sets.
//
// Unless the host injects a violation, the server satisfies the assumptions in client/PROTOCOL.md:
//
//   - Fencing tokens increase across all keys and are never reused (a-token).
//   - A lease is granted as requested and never expires early, as measured by the leader's clock (a-lease).
//   - Only the leader sends T, B and N, and only when it commits the request (a-final).
//   - An incomplete frame is never executed (a-line).
//
// The [Host] decides everything that the protocol leaves open. It must:
//
//  1. Set Server.Host, call Reset, and appoint a leader with BecomeLeader. Followers learn of it through
//     Node.KnownLeader. A deposed leader keeps accepting requests, without committing them, until StepDown.
//  2. Call Begin, Open and Challenge for each connection, pass incoming bytes to Receive, and call Closed when it ends.
//  3. Call CommitNext once for each EventProposed, immediately or later.
//  4. At Deadline, call ExpireAll, or Expire until Expired returns 0. Nothing expires in any other way.
//  5. Take every now argument from one monotonic global clock. Each node derives its local time from that.
//
// In method signatures, n is an index into Server.Nodes, and c is a slot: an index into Server.Sessions.
//
// A Server is plain data: CopyFrom clones it and AppendState fingerprints it. On wire 0.3, it stops allocating once its
// tables have grown. An operation takes at most linear time in the size of those tables.
package server
