package scenario

import (
	"slices"
	"time"

	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
)

// Scopes lists the configurations that are small enough for model checking (see package explore). Any parameter that
// would normally be random takes its minimum value. The workload is finite, and faults are limited by count rather than
// by time.
//
// The model checker chooses the order of events, and each event then happens as early as possible. The minimum latency
// is zero, so messages can arrive in any order while the clock stands still. When the clock does advance, it jumps to
// the next instant at which an event becomes possible.
var Scopes = [...]Scenario{
	{Name: "four-faults", draw: fourFaults, Goal: allFourFaults,
		About: "Three nodes, two callers and one key; a reordering, a lost reply, a leader change and a lease expiry."},
	{Name: "queue", draw: queue,
		Goal:  Goal{queued, busy, released, granted},
		About: "Three callers compete for one key: they hold it, queue, time out, cancel, or are refused as Busy."},
	{Name: "waiters", draw: waiters,
		Goal:  Goal{queued, queued, timedOut, granted},
		About: "Two waiters queue behind a holder, and the later can time out first; a handshake may outlast them."},
	{Name: "lease-expiry", draw: leaseExpiry,
		Goal:  Goal{expired, granted},
		About: "A lease expires while another client waits; the holder releases early or late; one connection reset."},
	{Name: "overtaking", draw: overtaking,
		Goal:  Goal{injected(fault.Reorder), locks(1), locks(0), injected(fault.Split), granted},
		About: "Replies for two keys that overtake each other, in reads that are split, joined or hold keep-alives."},
	{Name: "partial-write", draw: partialWrite,
		Goal:  Goal{unsent, dialed, granted},
		About: "A write of two acquires is cut short or fails at any byte; one connection reset."},
	{Name: "generations", draw: generations,
		Goal:  Goal{injected(fault.ZeroWindow), injected(fault.Linger), dialed, granted},
		About: "A write blocks, callers cancel, and the old connection is still closing when the next one opens."},
	{Name: "handshake", draw: handshake,
		Goal:  Goal{injected(fault.BadChallenge), dialed, granted},
		About: "An unanswered dial; a late, split, missing or malformed challenge; a rejected secret; a follower."},
	{Name: "reconnects", draw: reconnects,
		Goal:  Goal{injected(fault.Reset), outlived, granted},
		About: "One caller, a faulty handshake, growing backoffs, and resets that make a release outlive its call."},
	{Name: "redirect", draw: redirect,
		Goal:  Goal{redirected, granted},
		About: "Three nodes that may redirect a client to each other, and two leader changes."},
	{Name: "notices", draw: notices,
		Goal:  Goal{notified, granted},
		About: "Two leader notices, right or wrong, and a connection reset."},
	{Name: "deadlines", draw: deadlines,
		Goal:  Goal{injected(fault.Deadline), injected(fault.ZeroWindow), indeterminate, granted},
		About: "A deadline caps the wait, and passes at any stage, even during a write or together with a cancel."},
	{Name: "overdue", draw: overdue,
		Goal:  Goal{injected(fault.HoldReply), indeterminate, orphanReleased},
		About: "Replies that are on time, overdue or too late, with a heartbeat on a waiter's connection."},
	{Name: "cancel-grace", draw: cancelGrace,
		Goal:  Goal{queued, indeterminate, orphanReleased},
		About: "A cancelled acquire's reply arrives within its grace, after it or during Close; its write may be slow."},
	{Name: "pile-up", draw: pileUp,
		Goal:  Goal{queued, indeterminate, indeterminate, dialed, released},
		About: "A cancellation fills half of the table, while another caller waits for the lock or is about to ask."},
	{Name: "releases", draw: releases,
		Goal:  Goal{injected(fault.JoinRelease), injected(fault.CancelRelease), injected(fault.DropReply), resent},
		About: "Up to three calls share the release of one grant, and they are cancelled at any stage."},
	{Name: "full-tables", draw: fullTables,
		Goal:  Goal{indeterminate, refusedAsFull},
		About: "Two callers share a client that has capacity for one acquire and one held grant."},
	{Name: "orphan", draw: orphan,
		Goal:  Goal{queued, indeterminate, orphanReleased},
		About: "A queued acquire is granted after its caller's deadline, and the release is interrupted or times out."},
	{Name: "lane", draw: lane,
		Goal:  Goal{indeterminate, indeterminate, orphanReleased, orphanReleased},
		About: "A slow node leaves a client with two orphans, whose releases do not fit in one write."},
	{Name: "forged-reply", draw: forgedReply,
		Goal:  Goal{forged, granted},
		About: "Two acquires on one connection, each for one of two keys, and one forged or lost reply."},
	{Name: "unsolicited", draw: unsolicited,
		Goal:  Goal{injected(fault.Unsolicited), orphanReleased, injected(fault.Unsolicited), orphanReleased},
		About: "Two unsolicited grants, whose tokens may be new, in use or in the release lane."},
	{Name: "close", draw: closeAnyTime,
		Goal:  Goal{closeCalled, indeterminate, indeterminate, closedUnreleased},
		About: "A client with two callers and capacity for one orphan is closed at any moment; one connection reset."},
	{Name: "drain", draw: drain,
		Goal:  Goal{promised, closeCalled, injected(fault.BlackHole), dialed, released, closed},
		About: "Close has a deadline; a promised release may be late, follow a cancelled one, or go to a silent node."},

	{Name: "four-faults-large", Large: true, draw: fourFaultsLarge, Goal: allFourFaults,
		About: "Like four-faults, but with two clients, and the leader changes only after the first second."},
	{Name: "one-connection", Large: true, draw: oneConnection,
		Goal:  Goal{injected(fault.ShortWrite), indeterminate, granted},
		About: "One connection, two acquires: cancelled, reset, or cut at any byte."},
	{Name: "leader-change", Large: true, draw: leaderChange,
		Goal:  Goal{granted, steppedDown, granted},
		About: "Two clients compete for one key and may cancel, and the leader changes once."},
	{Name: "leader-changes", Large: true, draw: leaderChanges,
		Goal:  Goal{steppedDown, steppedDown, granted},
		About: "Two clients compete for one key; two leader changes and a reset."},
	{Name: "late-grant", Large: true, draw: lateGrant,
		Goal:  Goal{injected(fault.Unsolicited), orphanReleased, granted},
		About: "A late or unsolicited grant, callers that cancel, and the release lane."},
	{Name: "replies", Large: true, draw: replies,
		Goal:  Goal{forged, granted},
		About: "Two acquires that may be cancelled, and two forged or lost replies."},
}

// allFourFaults has a reordering, a lease expiry, a lost reply and a leader change on one path. The lost reply is to a
// release, which the new leader then answers.
var allFourFaults = Goal{
	leads(0), injected(fault.Reorder), expired, granted, injected(fault.DropReply), leads(1), resent,
}

// IsScope reports whether name identifies one of the Scopes.
func IsScope(name string) bool {
	return slices.ContainsFunc(Scopes[:], func(s Scenario) bool { return s.Name == name })
}

// enabled is the probability of a fault in a scope. Any nonzero value would do: the search takes both branches.
const enabled = choice.ProbOne / 2

// everyByte is the number of cuts that covers each byte of a write with two acquires. The handshake is longer, so it is
// only sampled.
const everyByte = 31

// bounded configures one node and one client without faults. Each caller makes one acquire.
func bounded(p *builder, callers int) {
	p.Nodes = 1
	p.Clients = 1
	p.Callers = callers
	p.Rounds = 1
	p.keys = 1
	p.Instants = 1

	p.Net.Buffer = 1 << 12
	p.Net.Conns = 1

	p.Core.MaxAcquires = 4
	p.Core.MaxLane = 2
	p.Core.MaxHeld = 4
	p.Core.MaxClosing = 1
	p.Core.ConnectTimeout = time.Second
	// Use the same backoff for every kind of failure, because each distinct delay multiplies the number of states. With
	// 400 ms, the client can dial three times before a request times out.
	p.Core.Backoff = equalBackoffs(400*ms, 400*ms)

	p.Workload.Think = window(0, 10*ms)
	p.Workload.Retry = p.Workload.Think
	p.Workload.Hold = window(0, 10*ms)
	p.Workload.CancelIn = window(0, 10*ms)
	p.Workload.WaitsMax = 0    // one second on the wire
	p.Workload.LeaseMin = 1500 // outlasts the wait, so that a waiter behind a lost grant times out
	p.Workload.LeaseMax = 1500

	p.Nemesis.Every = window(0, 20*ms)
	p.Server.Election = window(0, 20*ms)
	p.Nemesis.Restart = window(0, 20*ms)
	// Leases and waits that expire within this lag of each other are explored in every order.
	p.Server.TimerLag = 16 * ms
	p.Server.QueueMax = 16 // kept small because the checker allows one TimerLag per waiter
}

// quickRedial shortens the backoff after a redirect or cancellation. The client then reconnects early enough that
// cancellations and injected faults can hit the second connection too.
func quickRedial(p *builder) {
	p.Core.Backoff.Moved = backoff(10, 1000)
	p.Core.Backoff.Own = backoff(10, 1000)
}

// once allows each of the faults to occur at most once.
func once(p *builder, faults ...fault.Fault) {
	for _, f := range faults {
		p.Rates[f] = enabled
		p.Budgets[f] = 1
	}
}

// onceAnyTime lets the nemesis inject f once, at any point in the workload.
func onceAnyTime(p *builder, f fault.Fault) {
	p.Nemesis.Budget = 1
	p.Nemesis.Every = window(0, time.Minute) // outlasts the workload
	p.Rates[f] = enabled
}

// exactly returns a window that contains only d. A wider window would let the event coincide with every timer that
// fires inside it, which multiplies the number of states.
func exactly(d time.Duration) config.Window { return window(d, d) }

func fourFaults(p *builder) {
	bounded(p, 2)
	p.Nodes = 3
	p.Workload.LeaseMin = 1000 // ends together with the wait, so that a waiter can get an expired lock
	p.Workload.LeaseMax = 1000
	onceAnyTime(p, fault.StepDown)
	once(p, fault.Reorder, fault.DropReply, fault.Forget)
}

func queue(p *builder) {
	bounded(p, 3)
	p.Server.QueueMax = 1
	p.Workload.Hold = window(0, 1200*ms) // ends before or after the wait, but within the lease
	p.Rates[fault.Cancel] = enabled
	p.Workload.CancelIn = p.Workload.Hold

	// A held reply arrives after the wait and the grace period, so each kind of reply can find its acquire abandoned.
	p.Server.HoldReply = exactly(1600 * ms)
	once(p, fault.HoldReply)
}

func waiters(p *builder) {
	bounded(p, 3)
	p.Server.QueueMax = 2
	p.Workload.WaitsMax = 2000 // one or two seconds on the wire
	p.Workload.LeaseMin = 3000
	p.Workload.LeaseMax = 3000
	p.Workload.Hold = window(0, 2200*ms) // ends before, between or after the waits

	// With a late reply, one of three different timers fires, so their order matters.
	p.Server.HoldReply = exactly(700 * ms)
	once(p, fault.HoldReply)

	// With a late challenge, the acquires are written after their waits, one of which is over by more than two seconds.
	p.Server.ChallengeDelay = exactly(3100 * ms)
	p.Core.DialTimeout, p.Core.ConnectTimeout = 4*time.Second, 4*time.Second
	once(p, fault.LateChallenge)
}

func leaseExpiry(p *builder) {
	bounded(p, 1)
	p.Clients = 2
	p.Workload.LeaseMin = 1000
	p.Workload.LeaseMax = 1000
	p.Workload.Hold = window(0, 1200*ms) // ends before or after the lease
	once(p, fault.Reset)
}

func overtaking(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.keys = 2
	p.Net.Cuts = 2 // after a read's first byte, and before its last
	p.Rates[fault.Cancel] = enabled
	p.Rates[fault.Reorder] = enabled
	p.Rates[fault.HoldReply] = enabled
	p.Server.HoldReply = window(0, 10*ms)
	once(p, fault.Split, fault.Join, fault.KeepAlive)
}

func partialWrite(p *builder) {
	bounded(p, 2)
	p.Net.Cuts = everyByte
	once(p, fault.ShortWrite, fault.WriteError, fault.Reset)

	// A frame that moves to a later connection must carry the remaining wait, rounded up: two seconds, and then one.
	p.Workload.WaitsMin = 1200
	p.Workload.LeaseMin = 3000
	p.Workload.LeaseMax = 3000
	p.Core.Backoff = equalBackoffs(600*ms, 600*ms)
}

// blockingWrites lets one write block. A blocked request hits its own deadline first, while a blocked handshake hits
// WriteStall.
func blockingWrites(p *builder) {
	p.Core.WriteStall = 1750 * ms
	p.Core.ConnectTimeout = 2 * time.Second
	p.Core.Backoff = equalBackoffs(800*ms, 800*ms)
	once(p, fault.ZeroWindow)
}

func generations(p *builder) {
	bounded(p, 2)
	blockingWrites(p)
	quickRedial(p)
	p.Core.MaxClosing = 2
	p.Net.Cuts = 2
	p.Net.StallMin = 600 * ms // how long a connection lingers
	p.Net.StallMax = 600 * ms
	p.Rates[fault.Cancel] = enabled
	once(p, fault.Linger, fault.Unanswered, fault.Reset)
}

func handshake(p *builder) {
	bounded(p, 2)
	p.Nodes = 2
	p.Core.DialTimeout = 400 * ms
	p.Server.ChallengeDelay = window(390*ms, 410*ms) // races with the dial timeout
	p.Rates[fault.LateChallenge] = enabled
	p.Rates[fault.NoChallenge] = enabled
	p.Rates[fault.BadChallenge] = enabled
	p.Rates[fault.CloseOnAccept] = enabled
	p.Rates[fault.IgnoreInput] = enabled
	p.Rates[fault.RefuseSecret] = enabled
	p.Rates[fault.Greeting] = enabled
	p.Rates[fault.HideLeader] = enabled
	p.Rates[fault.Cancel] = enabled
	once(p, fault.DialHole, fault.LateOpen)

	// A frame can arrive in three parts, and its connection can end before the last one.
	p.Net.Cuts = 2
	p.Rates[fault.Split] = enabled
	p.Budgets[fault.Split] = 2
}

func reconnects(p *builder) {
	bounded(p, 1)
	p.Rounds = 2
	p.Core.DialTimeout = 400 * ms
	p.Core.Backoff = equalBackoffs(200*ms, 800*ms)
	p.Core.Backoff.Auth = backoff(900, 900) // exceeds the others, so that using the wrong backoff is visible
	p.Core.Jitter = 0x5eed
	p.Rates[fault.NoChallenge] = enabled
	p.Rates[fault.RefuseSecret] = enabled
	p.Rates[fault.Reset] = enabled
	p.Budgets[fault.Reset] = 3
}

func redirect(p *builder) {
	bounded(p, 1)
	quickRedial(p)
	p.Nodes = 3
	p.Nemesis.Budget = 2
	p.Rates[fault.StepDown] = enabled
	p.Rates[fault.StaleLeader] = enabled
	p.Rates[fault.Notice] = enabled
}

func notices(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Nodes = 2
	p.Nemesis.Budget = 2
	p.Rates[fault.WrongNotice] = enabled
	once(p, fault.Reset)
}

func deadlines(p *builder) {
	bounded(p, 2)
	p.Workload.Think = window(0, 1200*ms)
	p.Workload.LeaseMin = 1000
	p.Workload.LeaseMax = 1000
	p.Workload.WaitWithDeadline = 3000
	p.Workload.Deadline = 2100 * ms // caps the wait at one second, or at two if a bug leaves no time for the reply
	p.Workload.CancelIn = window(2100*ms, 2110*ms)
	p.Net.Cuts = 2
	p.Net.StallMin = 2300 * ms // outlasts the deadline
	p.Net.StallMax = 2300 * ms
	p.Rates[fault.Deadline] = enabled
	p.Rates[fault.Forget] = enabled
	once(p, fault.Cancel, fault.ZeroWindow, fault.StallWrote, fault.Reset)
}

func overdue(p *builder) {
	bounded(p, 2)
	p.Core.Heartbeat = 200 * ms // the heartbeat and its grace period fit within one wait
	p.Workload.Hold = window(0, 1200*ms)
	p.Rates[fault.HoldReply] = enabled
	p.Server.HoldReply = window(0, 3*time.Second) // outlasts a wait, the grace period and ReplyStall
}

func cancelGrace(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	onceAnyTime(p, fault.CloseClient)

	// A call can begin, and a lock can be released, before or after the end of a grace, which is shorter than the wait.
	// A hold can outlast the wait too. If the core never ends the grace, the wait's end is the only later instant.
	p.Workload.Think = window(0, 800*ms)
	p.Workload.Hold = window(0, 1100*ms)
	p.Net.StallMin, p.Net.StallMax = 400*ms, 400*ms // outlasts CancelGrace
	p.Rates[fault.Cancel] = enabled
	p.Workload.Deadline = 100 * ms // can pass during a write that is more recent than CancelGrace
	once(p, fault.StallWrote, fault.Deadline)
}

func pileUp(p *builder) {
	bounded(p, 3)
	quickRedial(p)
	p.Core.MaxAcquires = 2

	// A call can begin, and a lock can be released, before or after the end of the pause.
	p.Workload.Think = window(0, 300*ms)
	p.Workload.Hold = p.Workload.Think
	once(p, fault.Cancel)
}

func releases(p *builder) {
	bounded(p, 1)
	quickRedial(p)
	p.Workload.JoinsMax = 2
	p.Net.Cuts = 2
	p.Rates[fault.JoinRelease] = enabled
	p.Rates[fault.CancelRelease] = enabled
	p.Budgets[fault.CancelRelease] = 2
	once(p, fault.ReleaseAgain, fault.LateCancel, fault.DropReply, fault.ZeroWindow)
}

func fullTables(p *builder) {
	bounded(p, 2)
	p.keys = 2
	p.Core.MaxAcquires = 1
	p.Core.MaxHeld = 1
	p.Workload.Think = window(0, 2200*ms) // ends before or after the other caller's lease
	p.Server.HoldReply = exactly(100 * ms)
	once(p, fault.Deadline, fault.HoldReply, fault.ReleaseAgain, fault.Forget)
}

func orphan(p *builder) {
	bounded(p, 2)
	p.Core.LaneTimeout = time.Second // ends before a silent connection is closed
	p.Rates[fault.Deadline] = enabled
	p.Workload.Hold = window(100*ms, 110*ms) // ends after the deadline, but within the wait
	once(p, fault.Reset, fault.IgnoreInput, fault.BlackHole)
}

func lane(p *builder) {
	bounded(p, 2)
	p.keys = 2
	p.keyName = func(i int) string { return padded(shortKey(i), wire03.MaxKey) }
	p.Core.MaxWrite = 256 // fits only one frame with a key of the maximum length
	p.Rates[fault.Deadline] = enabled
	p.Rates[fault.HoldReply] = enabled

	// A held reply to a release is overdue after 500 ms and missing after 650 ms. If the node answers the other caller's
	// release at 600 ms, the client waits longer, until it reaches ReplyStallMax.
	p.Server.HoldReply = exactly(700 * ms)
	p.Core.ReplyStall = 150 * ms
	p.Core.ReplyStallMax = 175 * ms
	p.Workload.Hold = window(600*ms, 610*ms)
}

func forgedReply(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.keys = 2
	p.Core.MaxHeld = 1 // The second grant evicts the first, which a node may then repeat.
	once(p, fault.Tamper)
}

func unsolicited(p *builder) {
	bounded(p, 1)
	p.Core.Backoff.Broken = backoff(10, 10) // The second grant can then arrive on the next connection.
	p.Core.LaneTimeout = time.Second
	p.Nemesis.Budget = 2
	p.Rates[fault.Unsolicited] = enabled
	p.Server.HoldReply = exactly(1600 * ms) // outlasts the grace period and ReplyStall
	once(p, fault.HoldReply)
}

// closing lets the nemesis close the client, whose callers may have promised to release their grants.
func closing(p *builder) {
	p.Workload.Hold = window(0, 1200*ms) // ends before or after CloseGrace
	p.Workload.Promises = enabled
	onceAnyTime(p, fault.CloseClient)
}

func closeAnyTime(p *builder) {
	bounded(p, 2)
	closing(p)
	p.keys = 2
	p.Core.MaxLane = 1
	once(p, fault.Reset, fault.LeftOver)
}

func drain(p *builder) {
	bounded(p, 1)
	closing(p)
	quickRedial(p)
	p.Nodes = 2
	p.Core.Backoff.Lost = backoff(10, 400) // leaves time to fail over within CloseGrace
	p.Core.ConnectTimeout = 2 * time.Second
	p.Workload.CloseDeadline = 1600 * ms // extends the wait beyond the longest hold, but not for a whole failover
	p.Rates[fault.CloseAgain] = enabled
	once(p, fault.CallAfterClose, fault.ReleaseAgain, fault.CancelRelease)
	once(p, fault.BlackHole, fault.NoChallenge, fault.DropReply)
}

func fourFaultsLarge(p *builder) {
	fourFaults(p)
	p.Clients = 2
	p.Callers = 1

	// If the leader could change while both clients are still connecting, the search would take more than ten
	// CPU-minutes. leader-changes covers that case on two nodes.
	p.Nemesis.Every.Min = time.Second
}

func oneConnection(p *builder) {
	bounded(p, 2)
	blockingWrites(p)
	p.Net.Cuts = everyByte
	p.Rates[fault.Cancel] = enabled
	once(p, fault.ShortWrite, fault.WriteError, fault.Reset)
}

func leaderChange(p *builder) {
	bounded(p, 1)
	p.Nodes = 2
	p.Clients = 2
	p.Rates[fault.Cancel] = enabled
	p.Nemesis.Budget = 1
	p.Rates[fault.StepDown] = enabled
}

func leaderChanges(p *builder) {
	leaderChange(p)
	p.Rates[fault.Cancel] = 0                      // would quadruple the state space; covered by leader-change
	p.Core.Backoff = equalBackoffs(600*ms, 600*ms) // two dials per request
	p.Nemesis.Budget = 2
	once(p, fault.Reset)
}

func lateGrant(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Rates[fault.Cancel] = enabled
	p.Rates[fault.CancelRelease] = enabled
	p.Nemesis.Budget = 1
	p.Rates[fault.Unsolicited] = enabled
	once(p, fault.Stall, fault.LeftOver)
}

func replies(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Rates[fault.Cancel] = enabled
	p.Rates[fault.Tamper] = enabled
	p.Budgets[fault.Tamper] = 2
}
