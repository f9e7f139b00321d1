package contract

import (
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// orphans requires the release of a grant that no caller gets (orphan), ahead of any acquire that is called later
// (lane).
//
// How long a client takes to connect again is up to it. So the release is owed only once the client shows that it can
// write, by writing such an acquire before the orphan may have timed out. And it is owed only if the client has surely
// read the grant, can tell that no caller holds it, and has room for it. A client that declares a lane also has to
// dial.
type orphans struct {
	owed      []orphan
	load      int // at least as many as the client has in its lane, including those that are not owed
	overflows int // how many of them may not have fitted; for each, the client may drop any one orphan
}

// An orphan is a grant that the client has to release.
type orphan struct {
	facts.Name
	delivery  facts.Mark `state:"neutral: its connection is encoded"`
	arrivedAt facts.Moment

	// Its arrival, or the latest loss of a connection that may have held its release.
	dueAt facts.Moment `state:"neutral: its order is encoded"`
	tried bool         // a release was written

	// Another disturbance has come at about the same time, for which the client may close the connection unread.
	raced bool `state:"scratch"`
	// The client was calm when the grant came, so it is not backing off for long, and nothing has happened since.
	owesDial bool

	// A later acquire was written on this connection, at this moment, while no release was under way.
	overtakenOn trace.ConnID
	overtakenAt facts.Moment `state:"unused: slack"`
	overtakenIn int64        `state:"report"` // the step of the run
	missed      bool         // and nothing has kept the client from writing the release since
}

func (k *orphans) observe(v *check.View, d *disturbance) {
	e := v.Event
	if len(k.owed) > 0 {
		k.updateOwed(v, d)
	}

	switch e.Kind {
	case trace.BytesReceived:
		k.fill(v, v.UnparsedGrants(e))
	case trace.ReplyRead, trace.OutcomeReached:
		k.fill(v, v.UnparsedGrants(e))
		if o, ok := v.OrphanOf(e); ok {
			k.add(v, d, &o)
		}
	case trace.FrameWritten:
		if len(k.owed) > 0 {
			k.observeWrite(v)
		}
	case trace.ConnClosed, trace.ConnEnded:
		if v.GoesDown(e) && v.Conn.Open {
			for i := range k.owed {
				k.owed[i].dueAt = v.Now()
			}
		}
	case trace.StepEnded:
		// A client that is ready has written all that it had, and a reply has come for each, or it would not be calm.
		if k.load > 0 && d.ready && v.HasReacted(d.readyFrom) && !v.IsWriting() {
			k.load = len(k.owed)
			k.overflows = min(k.overflows, len(k.owed))
		}
	}
}

// fill notes that the client may put so many more grants into its lane.
func (k *orphans) fill(v *check.View, grants int) {
	if grants > 0 {
		room := max(1, v.Traits.Lane)
		k.overflows = min(k.overflows+max(0, k.load+grants-room), len(k.owed)+1)
		k.load = min(k.load+grants, room)
	}
}

func (k *orphans) add(v *check.View, d *disturbance, o *facts.Orphan) {
	k.fill(v, 1)
	torn := v.Conn != nil && v.Conn.Torn
	if o.Safe && !o.Old && !torn && !v.Shutdown.Called {
		k.owed = append(k.owed, orphan{
			Name: o.Name, delivery: o.Delivery, arrivedAt: v.Now(), dueAt: v.Now(),
			raced: !d.isQuiet(v), owesDial: v.Traits.Lane > 0 && !d.troubled,
		})
	}
}

// updateOwed ends the duties that the current event lifts.
func (k *orphans) updateOwed(v *check.View, d *disturbance) {
	for i := range k.owed {
		o := &k.owed[i]
		o.raced = (o.raced || d.fresh) && !v.HasReacted(o.arrivedAt)
		// Another disturbance may call for a back-off that outlasts the orphan.
		o.owesDial = o.owesDial && !d.fresh && v.Event.Kind != trace.DialStarted
	}
	k.owed = slices.DeleteFunc(k.owed, func(o orphan) bool { return isLetOff(v, d, &o) })
}

// isLetOff reports whether the current event ends the duty to release o.
func isLetOff(v *check.View, d *disturbance, o *orphan) bool {
	e := v.Event
	switch {
	case v.Shutdown.Called:
		return true
	case e.Kind == trace.ReplyRead && facts.IsResult(e.Frame) && facts.ReleaseOf(e) == o.Name:
		return true // The release is answered, or the grant has come again and may be in use.
	case o.raced && e.Conn == o.delivery.Conn && (v.GoesDown(e) || v.Tears(e)):
		return true
	case v.HasSlack() && !v.HasReacted(o.arrivedAt) && e.Frame == wire.OpGranted && e.Token > o.ID:
		return true // The client may first give a caller that higher token.
	case v.Traits.Lane == 0 && (o.tried || (d.fresh || o.raced) && v.HasSlack() && !o.missed):
		return true // It has had its one try, which a client with slack may have lost before the trace shows it.
	}
	return o.overtakenOn == 0 && !o.owesDial && v.MayHavePassed(o.arrivedAt, patience(v))
}

// observeWrite follows the order in which the client writes acquires and the releases of orphans.
func (k *orphans) observeWrite(v *check.View) {
	e := v.Event
	for i := range k.owed {
		switch o := &k.owed[i]; {
		case e.Frame == wire.OpAcquire && v.Call != nil:
			// A client may pause before it repeats a release after an error reply on a connection which it keeps.
			pauses := o.tried && v.HasErrorReplies()
			isDue := v.Precedes(o.dueAt, v.Call.Start) && !v.MayHavePassed(o.arrivedAt, patience(v))
			if o.overtakenOn == 0 && isDue && !v.IsInFlight(o.Name) && !pauses {
				o.overtakenOn, o.overtakenAt, o.overtakenIn = e.Conn, v.Now(), e.Step
			}
		case e.Frame != wire.OpRelease || facts.NameOf(e) != o.Name:
		case o.overtakenOn == e.Conn && v.Call == nil:
			v.Fail(rule.Lane, o.delivery, "a later acquire was written first, although this release was due since %v",
				o.delivery)
		default:
			if !o.tried {
				v.Count(rule.Orphan)
			}
			if o.tried || e.Conn != o.delivery.Conn {
				v.Count(rule.Lane)
			}
			o.tried, o.owesDial, o.overtakenOn, o.missed = true, false, 0, false
		}
	}
}

// check reports the orphans whose release does not come, unless an overflow explains that.
func (k *orphans) check(v *check.View) {
	for i := len(k.owed) - 1; i >= 0; i-- {
		o := &k.owed[i]
		o.updateMissed(v)
		broken, note := o.omission(v)
		if note == "" {
			continue
		}
		if k.overflows > 0 {
			k.overflows--
		} else {
			if o.missed {
				note += ", although it writes a later acquire in step " + trace.NumberText(uint64(o.overtakenIn))
			}
			v.OmitAll(broken, rule.Orphan.Set(), v.EventOf(&o.delivery), facts.MarkOfKind(trace.FrameWritten),
				"no caller gets this grant, and "+note)
		}
		k.owed = facts.Remove(k.owed, o)
	}
}

// updateMissed decides whether the client has missed its chance to release o, when it wrote a later acquire. A client
// with several connections may have chosen another one for the release, so all of them must have been ready for one
// slack.
func (o *orphan) updateMissed(v *check.View) {
	switch {
	case o.overtakenOn == 0 || o.missed:
	case !isReady(v) || v.FindConn(o.overtakenOn) == nil || v.MayHavePassed(o.arrivedAt, patience(v)):
		o.overtakenOn = 0
	default:
		o.missed = v.HasReacted(o.overtakenAt) && !v.IsWriting()
	}
}

// omission returns the rule that the client has broken by not releasing o so far, and says how. The note is empty if it
// has broken none.
func (o *orphan) omission(v *check.View) (_ rule.Invariant, note string) {
	switch {
	case o.missed && v.HasPassed(o.arrivedAt, v.Traits.ShortestTimeout):
		if o.tried {
			return rule.Lane, "its release has had no result, and the client does not repeat it"
		}
		return rule.Orphan, "the client does not release it"
	case o.owesDial && len(v.Conns) == 0 && v.HasPassed(facts.Later(o.arrivedAt, v.EndedAt), v.Traits.LongestTimeout):
		return rule.Lane, "the client does not dial to release it"
	}
	return rule.Orphan, ""
}

func (k *orphans) copyFrom(src *orphans) {
	k.owed = append(k.owed[:0], src.owed...)
	k.load, k.overflows = src.load, src.overflows
}

func (k *orphans) encode(e *facts.Encoder) {
	e.Uints(uint64(len(k.owed)), uint64(k.load), uint64(k.overflows))
	for i := range k.owed {
		o := &k.owed[i]
		e.Name(o.Name)
		e.Timer(o.arrivedAt, e.Traits.LongestTimeout)
		e.ConnID(o.overtakenOn)
		e.ConnID(o.delivery.Conn)
		e.Flags(o.tried, o.missed, o.owesDial)
		for j := range e.Calls {
			e.Flags(e.Precedes(o.dueAt, e.Calls[j].Start))
		}
	}
}
