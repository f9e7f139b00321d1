package policy

import (
	"cmp"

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
	since   facts.Moment
	usual   pause
	inClose pause          // applies instead once Close is called
	failure failure        `state:"report"`
	left    facts.EventRef `state:"report"` // the end of the connection
}

// A pause bounds the time between the end of a connection and the next dial.
type pause struct{ least, most trace.Time }

// end starts the pause after failure f. The delay is the backoff before jitter, or 0 if it is unknown.
func (k *pacing) end(v View, f failure, delay trace.Time) {
	*k = pacing{dialedAt: k.dialedAt, since: v.Now(), failure: f, left: facts.RefTo(v.Event)}
	var b demux.Backoff
	for i, other := range backoffsOf(v.Options) {
		if f == unknown || f == failure(i) {
			b = demux.Backoff{Base: max(b.Base, other.Base), Cap: max(b.Cap, other.Cap)}
		}
	}
	k.usual, k.inClose = pause{most: cmp.Or(delay, b.Cap)}, pause{most: b.Base}
	if f != unknown {
		k.usual.least, k.inClose.least = shortest(v, cmp.Or(delay, b.Base)), shortest(v, b.Base)
	}
}

// shortest returns the minimum duration of a backoff after jitter.
func shortest(v View, backoff trace.Time) trace.Time {
	if v.Jitter != 0 {
		return backoff / 2
	}
	return backoff
}

// current returns the pause that applies now.
func (k *pacing) current(c *facts.Client) pause {
	if c.Shutdown.Called {
		return k.inClose
	}
	return k.usual
}

// checkDial reports a dial that comes too early, or that the core has no use for.
func (k *pacing) checkDial(v View, l *lane) {
	switch least := k.current(&v.Client).least; {
	case len(v.Calls) == 0 && len(l.orphans) == 0:
		v.Fail(rule.Pacing, facts.RefOfKind(trace.OutcomeReached),
			"all of the core's calls have ended, and it has no orphan to release")
	case v.MostConns == 0: // The first dial need not wait.
	case !v.MayHavePassed(k.dialedAt, v.DialSpacing):
		v.Fail(rule.Pacing, facts.RefOfKind(trace.DialStarted), "the core last dialed %s, but must wait for %s",
			v.Ago(k.dialedAt), check.Limit("DialSpacing", v.DialSpacing))
	case !v.MayHavePassed(k.since, least):
		v.Fail(rule.Pacing, k.left, "the last connection went down %s, but %s", v.Ago(k.since),
			k.limitText(v, "requires", least))
	default:
		v.Exercise(rule.Pacing)
	}
	*k = pacing{dialedAt: v.Now()}
}

// due returns when a core with something to send must dial. It may first wait for its old connections to end.
func (k *pacing) due(c *facts.Client, o *demux.Options) facts.Moment {
	due := facts.Later(k.since.Add(k.current(c).most), k.dialedAt.Add(o.DialSpacing))
	return facts.Later(due, c.EndedAt)
}

// checkTimers requires a disconnected core with something to send to dial once its backoff is over.
func (k *pacing) checkTimers(v View, l *lane) {
	if len(v.Conns) > 0 || hasStopped(v) {
		return
	}
	due := k.due(&v.Client, v.Options)
	if !v.HasPassed(due, 0) {
		return
	}
	idle := func() string {
		return v.Lasted(k.since) + ", but " + k.limitText(v, "allows", k.current(&v.Client).most)
	}
	if call := firstQueued(v, anyCall); call != nil {
		v.Omit(rule.Pacing, v.EventOf(&call.Called), facts.RefOfKind(trace.DialStarted),
			"the core had no connection and did not dial %s", idle())
	}

	// This check may run long after the dial was due, so test whether each orphan was still in the lane at that time.
	for i := range l.orphans {
		o := &l.orphans[i]
		if o.required && !v.MayHavePassed(o.arrivedAt, v.LaneTimeout+v.Running-due.Running) {
			l.omit(v, o, "the core did not dial to release it "+idle())
		}
	}
}

// limitText explains one bound of the current pause. The verb is "requires" or "allows".
func (k *pacing) limitText(v View, verb string, limit trace.Time) string {
	when := "after the failures since a request was last answered"
	if v.Shutdown.Called {
		when = "during Close"
	}
	return when + ", " + backoffNames[k.failure] + " " + verb + " a pause of " + trace.Span(limit)
}

func (k *pacing) encode(e *facts.Encoder, o *demux.Options) {
	e.Timer(k.dialedAt, o.DialSpacing)
	e.Timer(k.due(e.Client, o), 0)
	for _, span := range [...]trace.Time{k.usual.least, k.inClose.least, k.inClose.most} {
		e.Timer(k.since, span)
	}
}
