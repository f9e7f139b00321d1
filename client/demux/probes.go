package demux

import (
	"ticketing/client/wire"
	"ticketing/model/probe"
)

// SetProbes makes m count its coverage probes in c. Nil, the default, turns counting off. Reset and CopyFrom keep the
// setting.
func (m *Machine) SetProbes(c *probe.Counts) { m.probes = c }

func (m *Machine) count(p probe.Probe) { m.probes.Hit(p) }

// The coverage probes. Each name is the ID of a rule, a slash, and a branch that only some runs take.
var (
	probeMatchReply                   = probe.New("match/reply")
	probeMatchOtherSide               = probe.New("match/other-side")
	probeMatchOtherConnection         = probe.New("match/other-connection")
	probeMatchOtherOwner              = probe.New("match/other-owner")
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
	probeUnmatchedGranted             = probe.New("unmatched/granted")
	probeUnmatchedAcquire             = probe.New("unmatched/acquire")
	probeUnmatchedRelease             = probe.New("unmatched/release")
	probeEndsSentAcquire              = probe.New("ends-sent/acquire")
	probeNoResendIndeterminate        = probe.New("no-resend/indeterminate")
	probeNoResendLateWrote            = probe.New("no-resend/late-wrote")
	probeNotSentSettled               = probe.New("not-sent/settled")
	probeCancelBetweenTries           = probe.New("cancel/between-tries")
	probeOrphanQueued                 = probe.New("orphan/queued")
	probeLaneTwice                    = probe.New("lane/twice")
	probeLaneFull                     = probe.New("lane/full")
	probeLaneSurvived                 = probe.New("lane/survived")
	probeLaneReleased                 = probe.New("lane/released")
	probeLaneNotFound                 = probe.New("lane/not-found")
	probeCloseProvesNothingHeld       = probe.New("close-proves-nothing/held")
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
	probeDeadlineCapped               = probe.New("deadline/capped")
	probeDeadlineDial                 = probe.New("deadline/dial")
	probeDeadlineStall                = probe.New("deadline/stall")
	probeOrderWriteFull               = probe.New("order/write-full")
	probeOwnCapacityAcquires          = probe.New("own-capacity/acquires")
	probeOwnCapacityReleases          = probe.New("own-capacity/releases")
	probeOwnCapacityHeldSlot          = probe.New("own-capacity/held-slot")
	probeProbationHeldBack            = probe.New("probation/held-back")
	probeProbationSilence             = probe.New("probation/silence")
	probeClockBackwards               = probe.New("clock/backwards")
	probeReleaseAgainQueued           = probe.New("release-again/queued")
	probeReleaseAgainSpent            = probe.New("release-again/spent")
	probeResentNMarked                = probe.New("resent-n/marked")
	probeOneReleaseJoined             = probe.New("one-release/joined")
	probeOneReleaseCancelAlone        = probe.New("one-release/cancel-alone")
	probeLaneEndQueued                = probe.New("lane-end/queued")
	probeLaneEndCarried               = probe.New("lane-end/carried")
	probeGrantWinsOverRemembered      = probe.New("grant-wins/over-remembered")
	probeGrantWinsLateCancel          = probe.New("grant-wins/late-cancel")
	probeHeldGrantForeign             = probe.New("held-grant/foreign")
	probeHeldGrantBelowMark           = probe.New("held-grant/below-mark")
	probeHeldGrantHeld                = probe.New("held-grant/held")
	probeHeldGrantReleasing           = probe.New("held-grant/releasing")
	probeHeldGrantLeaseOver           = probe.New("held-grant/lease-over")
	probeHeldGrantFull                = probe.New("held-grant/full")
	probeHeldGrantNoSlot              = probe.New("held-grant/no-slot")
	probeWrongKeyGranted              = probe.New("wrong-key/granted")
	probeOneHintDialled               = probe.New("one-hint/dialled")
	probeOneHintUnproven              = probe.New("one-hint/unproven")
	probePacingWaits                  = probe.New("pacing/waits")
	probePacingCapped                 = probe.New("pacing/capped")
	probeShutDownLaneWrite            = probe.New("shut-down/lane-write")
	probeShutDownLaneDropped          = probe.New("shut-down/lane-dropped")
	probeShutDownGrace                = probe.New("shut-down/grace")
	probeShutDownUnread               = probe.New("shut-down/unread")
	probeShutDownLateRequest          = probe.New("shut-down/late-request")
)

// Probes indexed by the stage of a request or the kind of an invalid frame.
var (
	cancelProbes = [...]probe.Probe{
		queued:  probe.New("cancel/queued"),
		writing: probe.New("cancel/writing"),
		sent:    probe.New("cancel/sent"),
	}
	deadlineProbes = [...]probe.Probe{
		queued:  probe.New("deadline/unsent"),
		writing: probe.New("deadline/writing"),
		sent:    probe.New("deadline/sent"),
	}
	fatalProbes = [...]probe.Probe{
		wire.KindMalformed: probe.New("fatal/malformed"),
		wire.KindOversized: probe.New("fatal/oversized"),
		wire.KindUnknown:   probe.New("fatal/unknown"),
	}
)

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
	for slot := m.held.order.head(heldSide); slot != 0; slot = m.held.order.next(slot) {
		if m.held.grants.at(slot).expiry > m.now {
			m.count(probeCloseProvesNothingHeld)
			return
		}
	}
}
