package policy

import (
	"fmt"
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks when the core dials (rule pacing).

// pacing verifies that the core neither cuts short nor overstays the backoff between two connections.
type pacing struct {
	dialedAt facts.Moment

	// These fields describe the pause after the latest connection, until the next dial.
	since     facts.Moment
	usual     pause
	base      trace.Time     // the longest pause once Close or a call has cut it short
	hurriedAt facts.Moment   // when a call cut it short
	backoff   backoff        `state:"report"`
	left      facts.EventRef `state:"report"` // the event that closed or ended the latest connection
}

// A pause bounds the time between the end of a connection and the next dial.
type pause struct{ least, most trace.Time }

// end starts the pause after the current event's connection, given the bounds on its backoff before jitter.
func (k *pacing) end(v View, kind backoff, bounds pause) {
	if v.Jitter != 0 {
		bounds.least /= 2
	}
	k.since, k.left = v.Now(), facts.RefTo(v.Event)
	k.backoff, k.usual, k.base = kind, bounds, backoffOf(v.Options, kind).Base
}

// hurry cuts the pause to its Base.
func (k *pacing) hurry(v View) { k.usual, k.hurriedAt = pause{most: k.base}, v.Now() }

// current returns the pause that applies now.
func (k *pacing) current(c *facts.Client) pause {
	if c.Shutdown.Called {
		return pause{most: k.base}
	}
	return k.usual
}

// checkDial reports a dial that comes too early, or that the core has no use for.
func (k *pacing) checkDial(v View, rs *releases) {
	switch least := k.current(&v.Client).least; {
	case len(v.Calls) == 0 && len(rs.entries) == 0:
		v.Fail(rule.Pacing, facts.RefOfKind(trace.OutcomeReached),
			"all of the core's calls have ended, and it has no release to finish")
	case v.MostConns == 0: // The first dial need not wait.
	case !v.MayHavePassed(k.dialedAt, v.DialSpacing):
		v.Fail(rule.Pacing, facts.RefOfKind(trace.DialStarted), "the core last dialed %s, but must wait for %s",
			v.Ago(k.dialedAt), check.Limit("DialSpacing", v.DialSpacing))
	case !v.MayHavePassed(k.since, least):
		v.Fail(rule.Pacing, k.left, "%s", k.limitText(v, "requires", least))
	default:
		v.Exercise(rule.Pacing)
	}
	*k = pacing{dialedAt: v.Now()}
}

// due returns when a core with something to send must dial. It may first wait for its old connections to end.
func (k *pacing) due(c *facts.Client, o *demux.Options) facts.Moment {
	due := facts.Later(k.since.Add(k.current(c).most), k.dialedAt.Add(o.DialSpacing))
	return facts.Later(due, facts.Later(k.hurriedAt, c.EndedAt))
}

// checkTimers requires a disconnected core with something to send to dial once its backoff is over.
func (k *pacing) checkTimers(v View, rs *releases) {
	if len(v.Conns) > 0 || hasStopped(v) {
		return
	}
	due := k.due(&v.Client, v.Options)
	if !v.HasPassed(due, 0) {
		return
	}
	idle := func(since facts.Moment) string {
		text := v.Lasted(since) + " after the dial was due"
		if k.since.Step != 0 {
			text += "; " + k.limitText(v, "allows", k.current(&v.Client).most)
		}
		return text
	}
	if call := firstQueued(v, anyCall); call != nil {
		v.Omit(rule.Pacing, v.EventOf(&call.Called), facts.RefOfKind(trace.DialStarted),
			"the core had no connection and did not dial %s", idle(facts.Later(due, call.Start)))
	}

	// This check may run long after the dial was due, so test whether the core still had each release at that time.
	for i := range rs.entries {
		r := &rs.entries[i]
		if r.required && !v.MayHavePassed(r.earliest, v.LaneTimeout+v.Running-due.Running) && !r.hasCall(v) {
			r.omit(v, "the core did not dial to release it "+idle(due))
		}
	}
}

// limitText compares the current pause with one of its bounds. The verb is "requires" or "allows".
func (k *pacing) limitText(v View, verb string, limit trace.Time) string {
	when := "after the failures since a request was last answered"
	if v.Shutdown.Called {
		when = "during Close"
	}
	return fmt.Sprintf("the last connection went down %s, and %s, %s %s a pause of %s",
		v.Ago(k.since), when, backoffNames[k.backoff], verb, trace.Span(limit))
}

func (k *pacing) encode(e *facts.Encoder, o *demux.Options) {
	e.Timer(k.dialedAt, o.DialSpacing)
	e.Timer(k.due(e.Client, o), 0)
	e.Timer(k.since, k.usual.least)
	e.Timer(k.since, k.base)
}
