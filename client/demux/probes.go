package demux

import (
	"errors"

	"ticketing/client/wire"
	"ticketing/model/probe"
)

// SetProbes makes the Machine record coverage probe hits in c. If c is nil, which is the default, nothing is recorded.
// CopyFrom does not change this setting.
func (m *Machine) SetProbes(c *probe.Counts) { m.probes = c }

// count records a hit on coverage probe p. It never affects the Machine's behavior.
func (m *Machine) count(p probe.Probe) { m.probes.Hit(p) }

// Coverage probes mark branches that only some runs take. Their names have the form "rule/branch". In a name, "kept"
// means that an acquire still awaits a reply after its caller gave up, and "remembered" means that a request was
// abandoned while being written.
var (
	probeMatchReply                   = probe.New("match/reply")
	probeMatchOtherSide               = probe.New("match/other-side")
	probeMatchOtherConnection         = probe.New("match/other-connection")
	probeMatchKeepAlive               = probe.New("match/keep-alive")
	probeMatchOtherKey                = probe.New("match/other-key")
	probeNoFifoOvertook               = probe.New("no-fifo/overtook")
	probeRegisterFirstBeforeWrote     = probe.New("register-first/before-wrote")
	probeValuesResult                 = probe.New("values/result")
	probeBusyReply                    = probe.New("busy/reply")
	probeMovedHint                    = probe.New("moved/hint")
	probeMovedOffList                 = probe.New("moved/off-list")
	probeMovedSelf                    = probe.New("moved/self")
	probeNoticeHint                   = probe.New("notice/hint")
	probeNoticeOffList                = probe.New("notice/off-list")
	probeNoticeSelf                   = probe.New("notice/self")
	probeBackoffNoLeader              = probe.New("backoff/no-leader")
	probeBackoffNotActive             = probe.New("backoff/not-active")
	probeBackoffAuthFailed            = probe.New("backoff/auth-failed")
	probeFatalError                   = probe.New("fatal/error")
	probeFatalMalformed               = probe.New("fatal/malformed")
	probeFatalOversized               = probe.New("fatal/oversized")
	probeFatalUnknown                 = probe.New("fatal/unknown")
	probeUnmatchedGranted             = probe.New("unmatched/granted")
	probeUnmatchedAcquire             = probe.New("unmatched/acquire")
	probeUnmatchedRelease             = probe.New("unmatched/release")
	probeEndsSentAcquire              = probe.New("ends-sent/acquire")
	probeNoResendIndeterminate        = probe.New("no-resend/indeterminate")
	probeNoResendLateWrote            = probe.New("no-resend/late-wrote")
	probeNotSentSettled               = probe.New("not-sent/settled")
	probeCancelGraceAnswered          = probe.New("cancel-grace/answered")
	probeCancelGracePileUp            = probe.New("cancel-grace/pile-up")
	probeCancelGraceOver              = probe.New("cancel-grace/over")
	probeOrphanQueued                 = probe.New("orphan/queued")
	probeOrphanLateGrant              = probe.New("orphan/late-grant")
	probeLaneTwice                    = probe.New("lane/twice")
	probeLaneFull                     = probe.New("lane/full")
	probeLaneSurvived                 = probe.New("lane/survived")
	probeLaneReleased                 = probe.New("lane/released")
	probeLaneNotFound                 = probe.New("lane/not-found")
	probeCloseProvesNothingHeld       = probe.New("close-proves-nothing/held")
	probeSentPerFrameKept             = probe.New("sent-per-frame/kept")
	probeSentPerFrameAnsweredFirst    = probe.New("sent-per-frame/answered-first")
	probeSentPerFrameRememberedSent   = probe.New("sent-per-frame/remembered-sent")
	probeSentPerFrameRememberedUnsent = probe.New("sent-per-frame/remembered-unsent")
	probeTornStreamFailed             = probe.New("torn-stream/failed")
	probeRestDroppedAfterClose        = probe.New("rest-dropped/after-close")
	probeRestDroppedMidFrame          = probe.New("rest-dropped/mid-frame")
	probeGenerationsLost              = probe.New("generations/lost")
	probeGenerationsStale             = probe.New("generations/stale")
	probeGenerationsLateWrote         = probe.New("generations/late-wrote")
	probeGenerationsNoSlot            = probe.New("generations/no-slot")
	probeUnsentMovesReturned          = probe.New("unsent-moves/returned")
	probeSecondsRounded               = probe.New("seconds/rounded")
	probeSecondsZeroWait              = probe.New("seconds/zero-wait")
	probeDeadlineUnsent               = probe.New("deadline/unsent")
	probeDeadlineConnectTimeout       = probe.New("deadline/connect-timeout")
	probeDeadlineWriting              = probe.New("deadline/writing")
	probeDeadlineKept                 = probe.New("deadline/kept")
	probeDeadlineKeptRefused          = probe.New("deadline/kept-refused")
	probeDeadlineMinimumWait          = probe.New("deadline/minimum-wait")
	probeDeadlineCapped               = probe.New("deadline/capped")
	probeDeadlineDial                 = probe.New("deadline/dial")
	probeDeadlineStall                = probe.New("deadline/stall")
	probeDeadlineDialGrows            = probe.New("deadline/dial-grows")
	probeOverdueAwaited               = probe.New("overdue/awaited")
	probeOverdueLane                  = probe.New("overdue/lane")
	probeOverdueMissing               = probe.New("overdue/missing")
	probeHeartbeatDue                 = probe.New("heartbeat/due")
	probeHeartbeatAnswered            = probe.New("heartbeat/answered")
	probeHeartbeatNoAnswer            = probe.New("heartbeat/no-answer")
	probeWrongSecretEveryNode         = probe.New("wrong-secret/every-node")
	probeOrderAcquiresHeldBack        = probe.New("order/acquires-held-back")
	probeOrderWriteFull               = probe.New("order/write-full")
	probeOwnCapacityAcquires          = probe.New("own-capacity/acquires")
	probeOwnCapacityReserve           = probe.New("own-capacity/reserve")
	probeOwnCapacityManyReleases      = probe.New("own-capacity/many-releases")
	probeOwnCapacityCompacted         = probe.New("own-capacity/compacted")
	probeHandshakeHeldBack            = probe.New("handshake/held-back")
	probeHandshakeBeforeWrote         = probe.New("handshake/before-wrote")
	probeHandshakeBadChallenge        = probe.New("handshake/bad-challenge")
	probeHandshakeNoChallenge         = probe.New("handshake/no-challenge")
	probeHandshakeNoAnswer            = probe.New("handshake/no-answer")
	probeHandshakeRefused             = probe.New("handshake/refused")
	probeProvenAnswered               = probe.New("proven/answered")
	probeClockBackwards               = probe.New("clock/backwards")
	probeReleaseAgainQueued           = probe.New("release-again/queued")
	probeReleaseAgainOutlives         = probe.New("release-again/outlives")
	probeResentNMarked                = probe.New("resent-n/marked")
	probeOneReleaseJoined             = probe.New("one-release/joined")
	probeLaneEndQueued                = probe.New("lane-end/queued")
	probeLaneEndCarried               = probe.New("lane-end/carried")
	probeGrantWinsLateCancel          = probe.New("grant-wins/late-cancel")
	probeHeldGrantForeign             = probe.New("held-grant/foreign")
	probeHeldGrantBelowMark           = probe.New("held-grant/below-mark")
	probeHeldGrantHeld                = probe.New("held-grant/held")
	probeHeldGrantReleasing           = probe.New("held-grant/releasing")
	probeHeldGrantLeaseOver           = probe.New("held-grant/lease-over")
	probeHeldGrantFull                = probe.New("held-grant/full")
	probeWrongKeyGranted              = probe.New("wrong-key/granted")
	probeOneHintDialled               = probe.New("one-hint/dialled")
	probeOneHintUnproven              = probe.New("one-hint/unproven")
	probePacingWaits                  = probe.New("pacing/waits")
	probePacingHurried                = probe.New("pacing/hurried")
	probePacingCapped                 = probe.New("pacing/capped")
	probeShutDownRelease              = probe.New("shut-down/release")
	probeShutDownKept                 = probe.New("shut-down/kept")
	probeShutDownDial                 = probe.New("shut-down/dial")
	probeShutDownNextNode             = probe.New("shut-down/next-node")
	probeShutDownExtended             = probe.New("shut-down/extended")
	probeShutDownQueueMoves           = probe.New("shut-down/queue-moves")
	probeShutDownQueuePassed          = probe.New("shut-down/queue-passed")
	probeShutDownSlowDial             = probe.New("shut-down/slow-dial")
	probeShutDownGrace                = probe.New("shut-down/grace")
	probeShutDownLateRelease          = probe.New("shut-down/late-release")
	probeShutDownLateRequest          = probe.New("shut-down/late-request")
)

// cancelProbes is indexed by the stage of the cancelled request.
var cancelProbes = [...]probe.Probe{
	queued:  probe.New("cancel/queued"),
	writing: probe.New("cancel/writing"),
	sent:    probe.New("cancel/sent"),
}

// overdueProbes is indexed by the side of the request.
var overdueProbes = [...]probe.Probe{releases: probe.New("overdue/release"), acquires: probe.New("overdue/acquire")}

// countFatal hits the coverage probe for a frame that the parser rejected with err.
func (m *Machine) countFatal(c *conn, err error) {
	switch {
	case c.phase == unchallenged:
		m.count(probeHandshakeBadChallenge)
	case errors.Is(err, wire.ErrTooLong):
		m.count(probeFatalOversized)
	case errors.Is(err, wire.ErrOp):
		m.count(probeFatalUnknown)
	default:
		m.count(probeFatalMalformed)
	}
}

// countExpired hits the coverage probe for a request that is abandoned because its timer fired.
func (m *Machine) countExpired(r *request) {
	switch {
	case r.stage == writing:
		m.count(probeDeadlineWriting)
	case r.deadline < r.sendBy:
		m.count(probeDeadlineUnsent)
	default:
		m.count(probeDeadlineConnectTimeout)
	}
}

// countTimeout hits the coverage probe for a connection whose timer fired.
func (m *Machine) countTimeout(c *conn, reason Reason) {
	switch {
	case reason == ReasonStall:
		m.count(probeDeadlineStall)
	case reason == ReasonCancel:
		m.count(probeCancelGraceOver)
	case c.state == dialing:
		m.count(probeDeadlineDial)
	case c.phase != checking:
		// This case also covers an established connection that shutdown closes because the node is silent.
		m.count(probeHandshakeNoChallenge)
	case c.handshakeDone:
		m.count(probeHeartbeatNoAnswer)
	default:
		m.count(probeHandshakeNoAnswer)
	}
}

// countSettled hits the coverage probes for a request that ends with the given outcome.
func (m *Machine) countSettled(s side, outcome Outcome) {
	switch {
	case outcome == TimedOut, outcome == NotFound:
		m.count(probeValuesResult)
	case outcome == Busy:
		m.count(probeBusyReply)
	case outcome == NotSent:
		m.count(probeNotSentSettled)
	case outcome == Indeterminate && s == acquires:
		m.count(probeNoResendIndeterminate)
	}
}

// countEnded hits the coverage probes for a connection that is about to end.
func (m *Machine) countEnded(c *conn, reason Reason) {
	if m.probes == nil || c.state != open {
		return
	}
	if reason == ReasonLost {
		m.count(probeGenerationsLost)
	}
	if reason == ReasonMoved && !c.handshakeDone {
		m.count(probeHandshakeRefused)
	}

	// The "close-proves-nothing" rule is exercised only if a caller holds a grant with an unexpired lease.
	for g := range m.held.all {
		if g.expiry > m.now {
			m.count(probeCloseProvesNothingHeld)
			return
		}
	}
}
