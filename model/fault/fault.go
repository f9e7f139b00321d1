// Package fault has the table of the faults of a simulation. Each has a name, a text for readers of traces, a coverage
// probe, and possibly a [Group] through which users set its rate and see its count.
package fault

import (
	"slices"

	"ticketing/model/probe"
)

// A Fault is one way in which the network, a node, a clock or a caller can get in the way of a client.
type Fault uint8

// The faults that package network injects. A seed draws their probabilities in this order.
const (
	Refuse      Fault = iota // a dial is refused although the host is listening
	DialHole                 // a dial gets no response
	Stall                    // bytes or a dial take between StallMin and StallMax to arrive
	StallWrote               // a write's EventWrote stalls, but its bytes do not
	ShortWrite               // a write accepts only some of its bytes, without an error
	WriteError               // a write fails after any number of bytes, possibly all
	ZeroWindow               // a write blocks partway until Heal or the end of the connection
	Split                    // the bytes of one write arrive in separate reads
	Join                     // the bytes of several writes arrive in one read
	Trickle                  // the bytes of a write arrive one at a time
	Reset                    // the connection is reset while bytes are in flight
	BlackHole                // one or both directions silently drop everything from now on
	HalfOpen                 // the acceptor's side closes, and the dialer is not told
	CloseReset               // Close drops the closing side's bytes in flight
	LeftOver                 // Close stalls the closing side's bytes in flight
	CrashLoss                // Crash drops the host's bytes in flight
	SilentCrash              // the peer of a crashed host is not told
	Linger                   // after the dialer closes, its EventWrote or EventClosed stalls
	Unanswered               // a write on a closing connection gets no EventWrote
	LateOpen                 // a dialer that closed while dialing still gets a late EventOpened
	NumNetwork  = int(iota)
)

// The faults that the cluster injects. The first two follow from limits of the network, and have no probability.
const (
	Overflow = Fault(NumNetwork + iota)
	NoConnection
	WrongSecret
	RefuseSecret
	ExpireSecret
	HideLeader
	CloseOnAccept
	IgnoreInput
	SilentNode
	MuteNode // this node and the next three pass the leader check
	RefusingNode
	MisleadingNode
	HangingUpNode
	LateChallenge
	NoChallenge
	BadChallenge
	Overloaded
	HangUp
	DropReply
	Reorder
	HoldReply
	BrokenAssumption
	Forget
	StepDown
	NemesisReset
	Partition
	WallClockJump // this and the next need a client with an operating system
	Preemption
	ByzantineDrop
	ByzantineRepeat
	ByzantineOwner
	ByzantineKey
	ByzantineToken
	ByzantineOp
	ByzantineUnknownOp
	ByzantineMalformed
	ByzantineOversized
	ByzantineTruncated
	ByzantineError
	ByzantineNotice
	ByzantineForeignLeader
	ByzantineOddFrame
	ByzantineSharedGrant
	ByzantineRepeatedGrant
	ByzantineLongKey
	ByzantineNearMiss
	ByzantineMisrouted
	ByzantineUnsolicitedGrant
	ByzantineFalseLeader
	ByzantineCorrupt
	ByzantineReleaseReply

	// The remaining faults have kinds of events of their own.
	NodeCrash
	ClientCrash
	Pause
	ClockJump
	Cancel

	Num = NumNetwork + iota
)

// table is indexed by Fault.
var table = [Num]struct {
	name   string
	groups []Group // those in whose counts it is included
	text   string
}{
	Refuse:      {"net.refuse", nil, "the network refuses the dial"},
	DialHole:    {"net.dial-hole", nil, "the dial is never answered"},
	Stall:       {"net.stall", in(Stalls), "data in flight is delayed for a long time"},
	StallWrote:  {"net.stall-wrote", in(Stalls), "the client learns very late how its write ended"},
	ShortWrite:  {"net.short-write", in(FailedWrites), "only the beginning of a write is sent"},
	WriteError:  {"net.write-error", in(FailedWrites), "a write fails"},
	ZeroWindow:  {"net.zero-window", in(Stalls), "a write halts in the middle"},
	Split:       {"net.split", nil, "the bytes of one write arrive in separate reads"},
	Join:        {"net.join", nil, "the bytes of several writes arrive in one read"},
	Trickle:     {"net.trickle", nil, "bytes arrive one by one"},
	Reset:       {"net.reset", in(Drops), "the network resets the connection"},
	BlackHole:   {"net.black-hole", in(Drops), "nothing arrives any more, and the connection stays open"},
	HalfOpen:    {"net.half-open", in(LostConnections), "the node's side closes without the client noticing"},
	CloseReset:  {"net.close-reset", nil, "closing the connection discards the data in flight"},
	LeftOver:    {"net.left-over", nil, "data sent before the close arrives much later"},
	CrashLoss:   {"net.crash-loss", nil, "the crash discards the data in flight"},
	SilentCrash: {"net.silent-crash", nil, "the peer does not notice the crash"},
	Linger:      {"net.linger", nil, "the client learns much later that the connection has ended"},
	Unanswered:  {"net.unanswered", nil, "the client never learns how its write ended"},
	LateOpen:    {"net.late-open", nil, "the dial succeeds long after the client abandoned it"},

	Overflow:         {"net.overflow", nil, "the replies overflow the buffer, which resets the connection"},
	NoConnection:     {"client.no-connection", nil, "the network has no connection left"},
	WrongSecret:      {"client.wrong-secret", nil, "the client has the wrong secret"},
	RefuseSecret:     {"server.refuse-secret", nil, "the server rejects a valid secret"},
	ExpireSecret:     {"server.expire-secret", nil, "the secret has expired"},
	HideLeader:       {"server.hide-leader", nil, "a node does not name the leader"},
	CloseOnAccept:    {"server.close-on-accept", in(LostConnections), "a node closes a new connection at once"},
	IgnoreInput:      {"server.ignore-input", nil, "a node reads nothing on a new connection"},
	SilentNode:       {"server.silent", nil, "a node never answers"},
	MuteNode:         {"server.mute", nil, "a node passes the leader check, but never answers a request"},
	RefusingNode:     {"server.refusing", nil, "a node passes the leader check, but refuses every request"},
	MisleadingNode:   {"server.misleading", nil, "a node passes the leader check, but misdirects every request"},
	HangingUpNode:    {"server.hanging-up", nil, "a node passes the leader check, but hangs up at every request"},
	LateChallenge:    {"server.late-challenge", nil, "a node delays its challenge"},
	NoChallenge:      {"server.no-challenge", nil, "a node never sends its challenge"},
	BadChallenge:     {"server.bad-challenge", nil, "a node sends a malformed challenge"},
	Overloaded:       {"server.overloaded", nil, "a node with too many requests closes the connection"},
	HangUp:           {"server.hang-up", nil, "a node closes the connection instead of taking a request"},
	DropReply:        {"server.drop-reply", in(Drops), "a node closes the connection and does not reply"},
	Reorder:          {"server.reorder", in(Reordering), "the leader commits a later request before its oldest"},
	HoldReply:        {"server.hold-reply", in(Reordering), "a node holds back its reply to a committed request"},
	BrokenAssumption: {"assumption.violate", nil, "the server breaks an assumption of the protocol on purpose"},
	Forget:           {"caller.forget", in(LeaseExpiries), "a caller leaves its lock to expire"},
	StepDown:         {"nemesis.step-down", in(LeaderChanges), "the leader is deposed"},
	NemesisReset:     {"nemesis.reset", in(LostConnections), "the connection is reset"},
	Partition:        {"nemesis.partition", in(Partitions), "a one-way partition separates a client and a node"},
	WallClockJump:    {"nemesis.wall-clock", in(ClockJumps), "the wall clock jumps, and the monotonic clock does not"},
	Preemption:       {"client.preemption", in(Pauses), "a thread is preempted before its send returns"},
	ByzantineDrop:    {"byzantine.drop", in(Drops, Byzantine), "the node does not send its reply"},
	ByzantineRepeat:  {"byzantine.repeat", in(Byzantine), "the node sends its reply twice"},
	ByzantineOwner:   {"byzantine.owner", in(Byzantine), "the node names another owner in its reply"},
	ByzantineKey:     {"byzantine.key", in(Byzantine), "the node names another lock in its reply"},
	ByzantineToken:   {"byzantine.token", in(Byzantine), "the node names another token in its reply"},
	ByzantineOp:      {"byzantine.op", in(Byzantine), "the node reverses the result in its reply"},
	ByzantineUnknownOp: {"byzantine.unknown-op", in(Byzantine),
		"the node sends an unknown kind of frame, then its reply"},
	ByzantineMalformed: {"byzantine.malformed", in(Byzantine),
		"the node sends a malformed frame, then its reply"},
	ByzantineOversized: {"byzantine.oversized", in(Byzantine),
		"the node sends a frame that is about as long as the limit for frames"},
	ByzantineTruncated: {"byzantine.truncated", in(Byzantine),
		"the node sends the beginning of its reply and closes the connection"},
	ByzantineError: {"byzantine.error", in(Byzantine), "the node sends an error, then its reply"},
	ByzantineNotice: {"byzantine.notice", in(Byzantine),
		"the node names an arbitrary leader, then sends its reply"},
	ByzantineForeignLeader: {"byzantine.foreign-leader", in(Byzantine),
		"the node names itself or an unknown address as the leader, then sends its reply"},
	ByzantineOddFrame: {"byzantine.odd-frame", in(Byzantine),
		"the node sends an edge case of the wire format, then its reply"},
	ByzantineSharedGrant: {"byzantine.shared-grant", in(Byzantine), "the node gives one grant to two acquires"},
	ByzantineRepeatedGrant: {"byzantine.repeated-grant", in(Byzantine),
		"the node sends a grant again when it is released"},
	ByzantineLongKey: {"byzantine.long-key", in(Byzantine),
		"the node names a key of about the maximum length, then sends its reply"},
	ByzantineNearMiss: {"byzantine.near-miss", in(Byzantine),
		"the node sends a frame that is almost right, then its reply"},
	ByzantineMisrouted: {"byzantine.misrouted", in(Byzantine),
		"the node sends a reply on another connection, because its own has ended"},
	ByzantineUnsolicitedGrant: {"byzantine.unsolicited-grant", in(Byzantine),
		"the node sends a grant for which no client asked"},
	ByzantineFalseLeader: {"byzantine.false-leader", in(Byzantine),
		"the node answers a leader check that it has not committed"},
	ByzantineCorrupt: {"byzantine.corrupt", in(Byzantine),
		"the node sends its reply with one byte added, removed or changed"},
	ByzantineReleaseReply: {"byzantine.release-reply", in(Byzantine),
		"the node answers a release that may not exist"},

	NodeCrash:   {"node-crash", in(Crashes), "a node crashes"},
	ClientCrash: {"client-crash", in(Crashes), "a client crashes"},
	Pause:       {"pause", in(Pauses), "a process is paused"},
	ClockJump:   {"clock-jump", in(ClockJumps), "the clock of a client jumps"},
	Cancel:      {"cancel", in(Cancellations), "a caller cancels its call"},
}

func in(groups ...Group) []Group { return groups }

var probes = func() (all [Num]probe.Probe) {
	for f := range table {
		all[f] = probe.New(table[f].name)
	}
	return all
}()

// String returns the name of f, such as "net.split". Its coverage probe and its draw, if any, have the same name.
func (f Fault) String() string { return table[f].name }

// Text says what happens, as a clause.
func (f Fault) Text() string { return table[f].text }

// Groups returns the groups that f counts toward. The caller must not modify them.
func (f Fault) Groups() []Group { return table[f].groups }

// In reports whether f counts toward g.
func (f Fault) In(g Group) bool { return slices.Contains(table[f].groups, g) }

// Probe returns the coverage probe that counts f.
func (f Fault) Probe() probe.Probe { return probes[f] }

// A Set is a set of faults. The zero value is empty.
type Set [Num]bool

// Within reports whether every fault in s is also in other.
func (s *Set) Within(other *Set) bool {
	for f, has := range s {
		if has && !other[f] {
			return false
		}
	}
	return true
}

// A Group is a kind of fault that users name in "--faults", and that the summary of a sweep counts.
type Group uint8

// The groups, in the order of the summary.
const (
	Reordering Group = iota
	Drops
	LeaderChanges
	LeaseExpiries
	Partitions
	LostConnections
	FailedWrites
	Stalls
	Crashes
	Pauses
	ClockJumps
	Byzantine
	Cancellations
	NumGroups = int(iota)
)

var groups = [NumGroups]struct{ name, about string }{
	Reordering: {"reordered-reply",
		"Per request: it is committed before older ones, or its reply is held back while later ones pass."},
	Drops: {"drop",
		"Per message: it is lost in a black hole, in a reset, or in a node that closes instead of replying."},
	LeaderChanges: {"leader-change",
		"Per turn: the leader is deposed, and any node may win the election. Needs 2 nodes."},
	LeaseExpiries: {"lease-expiry", "Per grant: the holder never releases it."},
	Partitions: {"partition",
		"Per turn: a one-way partition between a client and a node starts, or the current one ends."},
	LostConnections: {"lost-connection", "Per turn: an open connection is reset."},
	FailedWrites:    {"failed-write", "Per write of a client: it fails after any number of bytes."},
	Stalls:          {"stall", "Per write: it arrives late, returns late, or blocks partway."},
	Crashes:         {"crash", "Per turn: a node or a client crashes and restarts."},
	Pauses: {"pause",
		"Per turn: a node or a client freezes for up to 6 s. Per send of a driver: its thread is preempted."},
	ClockJumps: {"clock-jump",
		"Per turn: the clock of a client, or only its wall clock, jumps up to 60 s ahead or 5 s back."},
	Byzantine: {"byzantine-fault", "Per reply: the server tampers with it."},
	Cancellations: {"cancellation",
		"Per acquire: the caller cancels it unless it returns first. Needs a client that can cancel."},
}

// String returns the name of g, such as "drop".
func (g Group) String() string { return groups[g].name }

// About describes, in one line, the event whose probability is the rate of g.
func (g Group) About() string { return groups[g].about }
