package policy

import (
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// lane requires the core to write the release of an orphan first and at once, and again on each new connection, until
// it is answered or LaneTimeout has passed (rules lane-end and order). A full lane drops the newest orphan.
//
// Whether the core takes an orphan that could be a lock in use depends on tables that the trace does not show (rule
// held-grant). Its release is not required, but it may take up a place.
type lane struct {
	orphans []orphan
}

// An orphan is a grant that may be in the lane.
type orphan struct {
	facts.Name
	required  bool // it surely is
	arrivedAt facts.Moment
	delivery  facts.Mark `state:"report"`
	settledIn int64      `state:"scratch"` // the step in which its release was answered, if that is the present one
}

func (k *lane) find(name facts.Name) *orphan {
	return facts.First(k.orphans, func(o *orphan) bool { return o.Name == name })
}

// due returns an orphan whose release the core has to write, or nil.
func (k *lane) due(v View) *orphan {
	return facts.First(k.orphans, func(o *orphan) bool {
		return o.required && !v.MayHavePassed(o.arrivedAt, v.LaneTimeout) && !v.IsInFlight(o.Name)
	})
}

func (k *lane) observe(v View) {
	e := v.Event
	if o, ok := v.OrphanOf(e); ok {
		k.add(v, &o)
		return
	}
	if len(k.orphans) == 0 {
		return
	}

	switch {
	case e.Kind == trace.ReplyRead && v.Request != nil:
		// The reply either answers the release, or gives the grant to a caller after all.
		if o := k.find(facts.ReleaseOf(e)); o != nil {
			o.required = false
			if e.Frame != wire.OpGranted && !v.Conn.SawFatal() {
				o.settledIn = v.Step
			}
		}
	case e.Kind == trace.FrameWritten && !e.LeaderCheck && (e.Frame == wire.OpAcquire || e.Frame == wire.OpRelease):
		k.checkWrite(v)
	case mayMissInput(v):
		k.excuseNewest(v)
		for i := range k.orphans {
			k.orphans[i].settledIn = 0
		}
	}
}

// excuseNewest stops requiring the release of the orphans that have arrived in the current step.
func (k *lane) excuseNewest(v View) {
	for i := range k.orphans {
		o := &k.orphans[i]
		o.required = o.required && o.arrivedAt.Step < v.Step
	}
}

func (k *lane) add(v View, arrived *facts.Orphan) {
	if o := k.find(arrived.Name); o != nil {
		// If the core has not kept the first copy, or has given that up by now, then this one may be a new orphan to
		// it.
		if !o.required || v.MayHavePassed(o.arrivedAt, v.LaneTimeout) {
			o.required, o.arrivedAt, o.settledIn = false, v.Now(), 0
		}
		return
	}
	// The trace shows the outcomes of a step after all its frames. So a grant that a call ignores is known as an orphan
	// only after those that came behind it, although it may have taken the last place from one of them.
	if len(k.orphans) >= v.MaxLane && v.Event.Kind == trace.OutcomeReached {
		k.excuseNewest(v)
	}
	// The core keeps the request of a caller who has left, so it knows a late grant whatever its token.
	required := arrived.Safe && (arrived.Late || !arrived.Old) && len(k.orphans) < v.MaxLane && mustRead(v, v.Conn)
	k.orphans = append(k.orphans, orphan{
		Name: arrived.Name, required: required, arrivedAt: v.Now(), delivery: arrived.Delivery,
	})
}

// checkWrite checks a request that is being written. It may not overtake the release of an orphan, and there may be no
// more such releases in flight than the lane has room for.
func (k *lane) checkWrite(v View) {
	own := k.find(facts.NameOf(v.Event))
	if own == nil {
		if o := k.due(v); o != nil {
			v.Fail(rule.Order, o.delivery,
				"the release of an orphan has been due since %v, and must come first", o.delivery)
		}
		return
	}

	v.Exercise(rule.LaneEnd)
	inFlight := 0
	for i := range v.Requests {
		req := &v.Requests[i]
		if g := v.GrantOf(req.Name); req.Conn == v.Event.Conn && req.Release && g.Orphaned && !g.ReleaseCalled {
			inFlight++
		}
	}
	if inFlight >= v.MaxLane && !v.GrantOf(own.Name).ReleaseCalled && mustRead(v, v.Conn) {
		v.Fail(rule.LaneEnd, own.delivery, "the lane is full already: it has room for %d", v.MaxLane)
	}
}

// check reports an orphan whose release is not written although the connection is idle, and forgets those that surely
// have left the lane.
func (k *lane) check(v View) {
	if len(k.orphans) == 0 {
		return
	}
	idle := isIdle(v, current(v))
	if o := k.due(v); o != nil && idle {
		k.omit(v, o, "the core does not release it")
	}

	// While its clock is behind, the core takes the highest reading that it has seen for the present. That need not be
	// the highest in the trace, so an orphan may not have expired for it yet.
	behind := v.Reading < v.Highest
	k.orphans = slices.DeleteFunc(k.orphans, func(o orphan) bool {
		pending := func(req *facts.Request) bool { return req.Name == o.Name }
		hasLeft := o.settledIn != 0 || v.HasPassed(o.arrivedAt, v.LaneTimeout) && !behind || idle
		return hasLeft && facts.First(v.Requests, pending) == nil
	})
	for i := range k.orphans {
		k.orphans[i].settledIn = 0
	}
}

func (k *lane) omit(v View, o *orphan, note string) {
	v.Omit(rule.LaneEnd, v.EventOf(&o.delivery), facts.MarkOfKind(trace.FrameWritten),
		"no caller gets this grant, and %s", note)
}

func (k *lane) copyFrom(src *lane) { k.orphans = append(k.orphans[:0], src.orphans...) }

func (k *lane) encode(e *facts.Encoder, options *demux.Options) {
	e.Uints(uint64(len(k.orphans)))
	for i := range k.orphans {
		o := &k.orphans[i]
		e.Name(o.Name)
		e.Flags(o.required)
		e.Timer(o.arrivedAt, options.LaneTimeout)
	}
}
