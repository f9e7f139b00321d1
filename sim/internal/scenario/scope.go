package scenario

import (
	"slices"
	"time"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// Scopes lists the configurations that are small enough for model checking (see package explore). Any parameter that
// would normally be random takes its minimum value. The workload is finite, and faults are limited by count rather than
// by time.
//
// The model checker chooses the order of events, and each event then happens as early as possible. The minimum latency
// is zero, so messages can arrive in any order while the clock stands still. When the clock does advance, it jumps to
// the next instant at which an event becomes possible.
var Scopes = [...]Scenario{
	{Name: "queue", draw: queue,
		Goal:  Goal{queued, busy, released, granted},
		About: "Three callers compete for one key: they hold it, queue, time out, cancel, or are refused as Busy."},
	{Name: "waiters", draw: waiters,
		Goal:  Goal{queued, queued, timedOut, granted},
		About: "Two waiters with different waits queue behind a holder, so the later one can time out first."},
	{Name: "lease-expiry", draw: leaseExpiry,
		Goal:  Goal{expired, granted},
		About: "A lease expires while another client waits; the holder releases early or late; one connection reset."},
	{Name: "close", draw: closeAnyTime,
		Goal:  Goal{queued, closeCalled, indeterminate, closed},
		About: "A client with a holder and a waiter is closed at any moment, once or twice; one connection reset."},
	{Name: "partial-write", draw: partialWrite,
		Goal:  Goal{unsent, steppedDown, dialed, granted},
		About: "A write of two acquires is cut short or fails, and the leader changes once."},
	{Name: "handshake", draw: handshake,
		Goal:  Goal{injected(fault.BadChallenge), dialed, granted},
		About: "A late, missing or malformed challenge, a rejected secret, and a node that is not the leader."},
	{Name: "orphan", draw: orphan,
		Goal:  Goal{queued, indeterminate, orphanReleased},
		About: "A queued acquire is granted after its caller's deadline, and a reset interrupts the release."},
	{Name: "forged-reply", draw: forgedReply,
		Goal:  Goal{forged, granted},
		About: "Two acquires, and one forged or lost reply."},
	{Name: "one-connection", draw: oneConnection,
		Goal:  Goal{injected(fault.ShortWrite), indeterminate, granted},
		About: "One connection, two acquires: cancelled, reset, or cut at any byte."},
	{Name: "two-keys", draw: twoKeys,
		Goal:  Goal{forged, locks(1), locks(0), granted},
		About: "Two acquires on one connection, each for one of two keys, and one forged or lost reply."},
	{Name: "overtaking", draw: overtaking,
		Goal:  Goal{injected(fault.Reorder), locks(1), locks(0), granted},
		About: "Requests for two keys that commit in any order, and replies that overtake each other afterwards."},
	{Name: "overdue", draw: overdue,
		Goal:  Goal{injected(fault.HoldReply), indeterminate, orphanReleased},
		About: "Replies that are on time, overdue or too late, with a heartbeat on a waiter's connection."},
	{Name: "leader-change", Large: true, draw: leaderChange,
		Goal:  Goal{granted, steppedDown, granted},
		About: "Two clients compete for one key and may cancel, and the leader changes once."},
	{Name: "late-grant", Large: true, draw: lateGrant,
		Goal:  Goal{injected(fault.Unsolicited), orphanReleased, granted},
		About: "A late or unsolicited grant, callers that cancel, and the release lane."},
	{Name: "replies", Large: true, draw: replies,
		Goal:  Goal{forged, granted},
		About: "Two acquires that may be cancelled, and two forged or lost replies."},
	{Name: "redirect", draw: redirect,
		Goal:  Goal{redirected, granted},
		About: "Two nodes that redirect a client to each other."},
	{Name: "notices", draw: notices,
		Goal:  Goal{notified, granted},
		About: "Two leader notices, right or wrong, and a connection reset."},
	{Name: "deadlines", draw: deadlines,
		Goal:  Goal{injected(fault.Deadline), indeterminate, granted},
		About: "Deadlines that pass at any stage, a wait that ends together with a lease, and a connection reset."},
	{Name: "reconnects", draw: reconnects,
		Goal:  Goal{injected(fault.Reset), retriesExhausted, granted},
		About: "One caller, a faulty handshake, and enough resets to exhaust a release's attempts."},
	{Name: "leader-changes", Large: true, draw: leaderChanges,
		Goal:  Goal{steppedDown, steppedDown, granted},
		About: "Two clients compete for one key; two leader changes and a reset."},
}

// IsScope reports whether name identifies one of the Scopes.
func IsScope(name string) bool {
	return slices.ContainsFunc(Scopes[:], func(s Scenario) bool { return s.Name == name })
}

// enabled is the probability of a fault in a scope. Any nonzero value would do: the search takes both branches.
const enabled = choice.ProbOne / 2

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
	p.Core.MaxReleases = 4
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

func queue(p *builder) {
	bounded(p, 3)
	p.Server.QueueMax = 1
	p.Workload.Hold = window(0, 1200*ms) // ends before or after the wait, but within the lease
	p.Rates[fault.Cancel] = enabled
	p.Workload.CancelIn = p.Workload.Hold
}

func waiters(p *builder) {
	bounded(p, 3)
	p.Server.QueueMax = 2
	p.Workload.WaitsMax = 2000 // one or two seconds on the wire
	p.Workload.LeaseMin = 3000
	p.Workload.LeaseMax = 3000
	p.Workload.Hold = window(0, 2200*ms) // ends before, between or after the waits
}

func leaseExpiry(p *builder) {
	bounded(p, 1)
	p.Clients = 2
	p.Workload.LeaseMin = 1000
	p.Workload.LeaseMax = 1000
	p.Workload.Hold = window(0, 1200*ms) // ends before or after the lease
	once(p, fault.Reset)
}

func closeAnyTime(p *builder) {
	bounded(p, 2)
	p.Workload.Hold = window(0, 1200*ms)
	p.Rates[fault.CloseAgain] = enabled
	p.Nemesis.Budget = 1
	p.Nemesis.Every = window(0, time.Minute) // outlasts the workload
	p.Rates[fault.CloseClient] = enabled
	once(p, fault.Reset, fault.LeftOver)
}

func partialWrite(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Nodes = 2
	p.Net.Cuts = 3
	p.Nemesis.Budget = 1
	p.Rates[fault.StepDown] = enabled
	once(p, fault.ShortWrite, fault.WriteError)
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
}

func orphan(p *builder) {
	bounded(p, 2)
	p.Rates[fault.Deadline] = enabled
	p.Workload.Hold = window(100*ms, 110*ms) // ends after the deadline, but within the wait
	once(p, fault.Reset)
}

func forgedReply(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Rates[fault.Tamper] = enabled
	p.Budgets[fault.Tamper] = 1
}

func twoKeys(p *builder) {
	forgedReply(p)
	p.keys = 2
}

func overtaking(p *builder) {
	bounded(p, 2)
	p.keys = 2
	p.Rates[fault.Cancel] = enabled
	p.Rates[fault.Reorder] = enabled
	p.Rates[fault.HoldReply] = enabled
	p.Server.HoldReply = window(0, 10*ms)
}

func overdue(p *builder) {
	bounded(p, 2)
	p.Core.Heartbeat = 200 * ms // the heartbeat and its grace period fit within one wait
	p.Workload.Hold = window(0, 1200*ms)
	p.Rates[fault.HoldReply] = enabled
	p.Server.HoldReply = window(0, 3*time.Second) // outlasts a wait, the grace period and ReplyStall
}

func oneConnection(p *builder) {
	bounded(p, 2)
	p.Rates[fault.Cancel] = enabled
	p.Net.Cuts = 31 // every byte of a write with two acquires, and a sample of the longer handshake

	// A blocked request write hits the request's deadline first, while a blocked handshake write hits WriteStall.
	p.Core.WriteStall = 1750 * ms
	p.Core.ConnectTimeout = 2 * time.Second
	p.Core.Backoff = equalBackoffs(800*ms, 800*ms)
	once(p, fault.Reset, fault.ShortWrite, fault.WriteError, fault.ZeroWindow)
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

func redirect(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Nodes = 2
	p.Nemesis.Budget = 2
	p.Rates[fault.StepDown] = enabled
	p.Rates[fault.Forget] = enabled
	p.Rates[fault.StaleLeader] = enabled
	p.Rates[fault.Notice] = enabled
}

func notices(p *builder) {
	bounded(p, 2)
	quickRedial(p)
	p.Nodes = 2
	p.Rates[fault.Cancel] = enabled
	p.Nemesis.Budget = 2
	p.Rates[fault.WrongNotice] = enabled
	once(p, fault.Reset)
}

func deadlines(p *builder) {
	bounded(p, 2)
	p.Rates[fault.Deadline] = enabled
	p.Rates[fault.Forget] = enabled
	p.Workload.LeaseMin = 1000
	p.Workload.LeaseMax = 1000
	once(p, fault.Reset)
}

func reconnects(p *builder) {
	bounded(p, 1)
	p.Rounds = 2
	p.Rates[fault.NoChallenge] = enabled
	p.Rates[fault.RefuseSecret] = enabled
	p.Core.DialTimeout = 400 * ms
	p.Rates[fault.Reset] = enabled
	p.Budgets[fault.Reset] = 3
}
