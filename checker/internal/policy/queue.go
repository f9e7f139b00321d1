package policy

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// queue bounds how long Close waits for the next grant to one of its abandoned acquires (rule shut-down). Such a grant
// makes Close wait for a third of CloseGrace, and the reply to a release for the much shorter followUp. If Close has
// nothing else to wait for, the reply to an orphan's release cuts the wait down to followUp. Only those acquires and
// their orphans get the extra time.
type queue struct {
	earliest, latest facts.Moment // the wait ends between these two

	reply facts.EventRef `state:"report"` // the latest grant during Close, or the reply that cut its wait short
	at    facts.Moment   `state:"report"` // when that reply arrived
}

// followUp returns how long Close waits for a grant that a release has caused.
func followUp(o *demux.Options) trace.Time { return closeStall(o) / 1000 }

func (k *queue) observe(v View, g *grants) {
	if !v.Shutdown.Called || !v.IsAnswer(v.Event) || v.Request.IsLeaderCheck() {
		return
	}
	switch {
	case v.Event.Frame == wire.OpGranted:
		k.reply, k.at = facts.RefTo(v.Event), v.Now()
		k.latest = facts.Later(k.latest, v.Now().Add(closeStall(v.Options)))
		if v.Orphan != nil && mustRelease(v, v.Orphan) {
			k.earliest = facts.Later(k.earliest, v.Now().Add(closeStall(v.Options)-facts.Resolution))
		}
	case v.Request.Release:
		k.noteReleased(v, g)
	}
}

// noteReleased processes the reply to a release.
func (k *queue) noteReleased(v View, g *grants) {
	if own := g.releases.findOrphan(v.Request.MatchKey); own != nil {
		may, must := waitsBesides(v, own, g)
		if !must {
			k.earliest = facts.Moment{}
		}
		if !may && !v.Conn.SawFatal() {
			k.latest, k.reply, k.at = facts.Moment{}, facts.RefTo(v.Event), v.Now()
		}
	}

	// followUp is usually shorter than a timer's tolerance, so we allow no tolerance here. Otherwise the wait would
	// count as over even before a grant that follows in the same read.
	end := v.Now().Add(followUp(v.Options))
	k.latest = facts.Later(k.latest, end)
	if mustRead(v, v.Conn) {
		k.earliest = facts.Later(k.earliest, end)
	}
}

// waitsBesides reports whether Close may, and whether it must, wait for anything but the given orphan and the next
// grant: for CloseGrace, another orphan, or a release for which its deadline leaves time.
func waitsBesides(v View, own *release, g *grants) (may, must bool) {
	since := v.Shutdown.CalledAt
	mayHaveTime, hasTime := !v.HasPassed(since, drainLimit(v)), !v.MayHavePassed(since, drainLimit(v))
	may = !v.HasPassed(since, v.CloseGrace) || mayHaveTime && len(g.promises.grants) > 0
	must = !v.MayHavePassed(since, v.CloseGrace) || hasTime && g.promises.outstanding() != nil
	for i := range g.releases.entries {
		if r := &g.releases.entries[i]; r != own && !r.settled {
			may = may || !r.called || mayHaveTime
			must = must || (!r.called || hasTime) && r.isPending(v)
		}
	}
	return may, must
}

// mustWait reports whether Close must still wait for a grant, or for an orphan's release.
func (k *queue) mustWait(v View, rs *releases) bool {
	if v.Highest >= k.earliest.Reading || k.earliest.Step == 0 {
		return false
	}
	isOrphan := func(r *release) bool { return !r.called && r.isPending(v) }
	return !v.MayHavePassed(v.Shutdown.CalledAt, longestClose(v)) && (hasAbandoned(v) || facts.Any(rs.entries, isOrphan))
}

// mayWait is like mustWait, but reports whether Close may wait. It disregards longestClose.
func (k *queue) mayWait(v View, rs *releases) bool {
	return !v.HasPassed(k.latest, 0) && (awaitsAcquire(&v.Client) || rs.countOrphans() > 0)
}

// hasAbandoned reports whether an acquire is in flight on a connection that the core must keep.
func hasAbandoned(v View) bool {
	return facts.Any(v.Requests, func(req *facts.Request) bool {
		return !req.Release && v.FindConn(req.Conn).IsUsable()
	})
}

// text names what Close must wait for while mustWait is true.
func (k *queue) text(v View) string {
	return "the next grant to an abandoned acquire: for " + check.Limit("a third of CloseGrace", closeStall(v.Options)) +
		" after such a grant, and for " + trace.Span(followUp(v.Options)) + " after a release's reply"
}

// overText returns a suffix for the report of a Close that goes on for too long. It is empty if no acquire was granted
// during Close.
func (k *queue) overText(v View) string {
	switch {
	case k.reply.Kind == trace.Nothing:
		return ""
	case k.reply.Frame == wire.OpGranted:
		return " (an abandoned acquire was last granted " + v.Ago(k.at) + ")"
	}
	return " (the last orphan's release was answered " + v.Ago(k.at) + ", and no grant followed)"
}

func (k *queue) encode(e *facts.Encoder, o *demux.Options) {
	if s := &e.Shutdown; s.Called && !s.Returned {
		// A wait that ends well within CloseGrace makes no difference.
		floor := s.CalledAt.Add(o.CloseGrace - facts.Resolution)
		e.Timer(facts.Later(k.earliest, floor), 0)
		e.Timer(facts.Later(k.latest, floor), 0)
	}
}
