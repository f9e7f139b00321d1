package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// endings verifies that the core reports the end of each release that has outlived a call, once and truthfully (rule
// release-again). The I/O loop keeps the caller's grant until that report, and derives the grant's Ending from it.
type endings struct {
	releases facts.Table[ending]
}

// An ending describes a release that has outlived a call, or whose end was reported in this step.
type ending struct {
	goesOn  bool // a call has returned Indeterminate with a cause, which announces the report
	isFirst bool // the grant has had no earlier release, so all its attempts are this release's

	call   facts.EventRef `state:"report"`  // the latest such call
	report facts.EventRef `state:"scratch"` // the report in this step, if any
	result trace.Outcome  `state:"scratch"` // the reported outcome
	resent bool           `state:"scratch"` // the report has the cause resent
	reply  trace.Outcome  `state:"scratch"` // what a reply in this step says, if any
	isRead bool           `state:"scratch"` // the core must have read that reply
}

func (k *endings) observe(v View, rs *releases) {
	switch e, call := v.Event, v.Call; {
	case e.Kind == trace.ReleaseEnded:
		k.noteReport(v, rs)
	case v.IsAnswer(e) && v.Request.Release:
		if r := k.releases.Find(v.Request.MatchKey); r != nil {
			r.reply, r.isRead = trace.NotFound, mustRead(v, v.Conn) && !v.IsTimerDue()
			if e.Frame == wire.OpReleased {
				r.reply = trace.Released
			}
		}
	case e.Kind != trace.OutcomeReached || call == nil || e.Outcome != trace.Indeterminate || e.Cause == trace.CauseNone:
	case call.Release:
		r := k.releases.Add(call.MatchKey)
		r.goesOn, r.isFirst, r.call = true, r.isFirst || !call.Repeated, call.Called
	default:
		v.Fail(rule.ReleaseAgain, call.Called, "a cause announces that a release goes on, but the call is an acquire")
	}
}

// noteReport checks the report in the current event against the replies and the release's expiry.
func (k *endings) noteReport(v View, rs *releases) {
	e, grant := v.Event, facts.ReleaseOf(v.Event)
	r, o := k.releases.Add(grant), rs.find(grant)
	v.Exercise(rule.ReleaseAgain)

	isGivenUp := e.Outcome == trace.NotSent || e.Outcome == trace.Indeterminate
	switch {
	case r.report.Kind != trace.Nothing:
		v.Fail(rule.ReleaseAgain, r.report, "the core has already reported the end of this release")
	case e.Outcome != r.reply && r.reply != trace.OutcomeNone && (r.isRead || !isGivenUp):
		v.Fail(rule.ReleaseAgain, facts.RefOfKind(trace.ReplyRead), "the release's reply says %v", r.reply)
	case e.Outcome != r.reply && !isGivenUp && r.goesOn:
		v.Fail(rule.ReleaseAgain, r.call, "no reply to the release arrived in this step")
	case isGivenUp && o != nil && o.mustGoOn(v) && !hasStopped(v):
		v.Fail(rule.ReleaseAgain, o.origin, "%s, and the release is unanswered; %s", o.text(), timeLeftText(v))
	}
	r.report, r.result, r.resent = facts.RefTo(e), e.Outcome, e.Cause == trace.CauseResent
}

// endStep verifies that each report was announced, and that none is missing. A report may come before the outcome that
// announces it, so noteReport cannot do this.
func (k *endings) endStep(v View, rs *releases) {
	for i := len(k.releases) - 1; i >= 0; i-- {
		grant, r := k.releases[i].MatchKey, &k.releases[i].Value
		switch {
		case r.report.Kind != trace.Nothing:
			r.checkReport(v, grant)
		case rs.find(grant) == nil || v.Shutdown.Returned:
			v.Omit(rule.ReleaseAgain, v.EventOf(&r.call), facts.RefOfKind(trace.OutcomeReached),
				"the release of %s outlived its call and is over, but the core did not report its end", grantText(grant))
		default:
			r.reply = trace.OutcomeNone
			continue
		}
		k.releases.Delete(grant)
	}
}

// checkReport verifies that the report in this step was announced, and agrees with the release's attempts.
func (r *ending) checkReport(v View, grant facts.MatchKey) {
	sends := v.GrantOf(grant).Sends
	var problem string
	switch {
	case !r.goesOn:
		problem = "no call has announced that the release goes on"
	case r.resent && sends < 2:
		problem = "the release is marked as resent, but was sent only once"
	case r.result == trace.NotFound && !r.resent && r.isFirst && sends > 1:
		problem = "the release was sent more than once, but is not marked as resent"
	case r.result == trace.Indeterminate && sends == 0:
		problem = "the release was never sent"
	case r.result == trace.NotSent && r.isFirst && sends > 0:
		problem = "the release was sent"
	default:
		return
	}
	v.Omit(rule.ReleaseAgain, v.EventOf(&r.report), r.report, "the core reported the release of %s as %v; %s",
		grantText(grant), r.result, problem)
}

func (k *endings) copyFrom(src *endings) { k.releases = append(k.releases[:0], src.releases...) }

func (k *endings) encode(e *facts.Encoder) {
	e.Uint(uint64(len(k.releases)))
	for _, r := range k.releases {
		e.MatchKey(r.MatchKey)
		e.Bool(r.Value.goesOn, r.Value.isFirst)
	}
}
