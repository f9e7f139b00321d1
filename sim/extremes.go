package sim

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

const numExtremes = 15

// extremes are the greatest values, and names that are easily confused. Only a few worlds have them. Their counters
// show that a sweep still meets them.
var extremes = [numExtremes]struct {
	name  string
	in    func(p *cluster.Params) bool // the worlds that can show it
	kind  trace.Kind
	shows func(c *extremeCounts, e *trace.Event) bool // nil: every event of this kind does
}{
	{"large/wait", isSlow, trace.FrameSent, waitsLong},
	{"large/lease", isSlow, trace.OutcomeReached, holdsLong},
	{"large/back-off", isSlow, trace.DialStarted, (*extremeCounts).heldBack},
	{"large/clock", func(p *cluster.Params) bool { return p.Uptime > 0 }, trace.AcquireCalled, nil},
	{"large/counters", func(p *cluster.Params) bool { return p.Core.First > 0 }, trace.OutcomeReached, nil},
	{"large/operations", func(p *cluster.Params) bool { return p.OpForm != trace.OpsSmall }, trace.OutcomeReached, nil},
	{"large/token-steps", func(p *cluster.Params) bool { return p.Server.TokenStep > 0 }, trace.OutcomeReached, granted},
	{"large/addresses", func(p *cluster.Params) bool { return p.Aliases }, trace.DialStarted, nil},
	{"large/full", isCrowd, trace.OutcomeReached, refused},
	{"large/write", isCrowd, trace.FrameWritten, (*extremeCounts).hundredth},
	{"large/requeue", isCrowd, trace.FrameUnsent, (*extremeCounts).hundredth},
	{"large/read", isCrowd, trace.ReplyRead, (*extremeCounts).hundredth},
	{"large/settle", isCrowd, trace.OutcomeReached, (*extremeCounts).hundredth},
	{"alike/request", isAlike, trace.FrameSent, nil},
	{"alike/forged-reply", isAlike, trace.ReplyForged, nil},
}

func isSlow(p *cluster.Params) bool {
	return p.Workload.WaitsMax > 1<<30 || p.Workload.LeaseMax > 1<<30 || p.Core.Grace == time.Hour
}
func isCrowd(p *cluster.Params) bool { return p.Callers > 100 }
func isAlike(p *cluster.Params) bool { return p.Names != nil && p.Names != cluster.LongNames }

func waitsLong(_ *extremeCounts, e *trace.Event) bool { return e.Wait > 1<<30 }
func holdsLong(_ *extremeCounts, e *trace.Event) bool { return e.Lease > 1<<30 }
func granted(_ *extremeCounts, e *trace.Event) bool   { return e.Outcome == demux.Granted }
func refused(_ *extremeCounts, e *trace.Event) bool   { return e.Cause == demux.CauseFull }

// extremeCounts counts them, in the order of extremes. It is a cluster.Listener.
type extremeCounts struct {
	counts [numExtremes]uint64
	in     [numExtremes]bool // those that the present world can show
	some   bool              // there are such
	last   trace.Kind        // of the event before
	run    int               // how many events in a row had this kind
	ended  clock.Time        // when the last connection ended
}

func (c *extremeCounts) Reset(p *cluster.Params) {
	c.last, c.run, c.ended, c.some = trace.Nothing, 0, 0, false
	for i := range extremes {
		c.in[i] = extremes[i].in(p)
		c.some = c.some || c.in[i]
	}
}

func (c *extremeCounts) Observe(e *trace.Event) {
	if !c.some {
		return
	}
	if c.run++; e.Kind != c.last {
		c.run = 1
	}
	for i := range extremes {
		if x := &extremes[i]; c.in[i] && x.kind == e.Kind && (x.shows == nil || x.shows(c, e)) {
			c.counts[i]++
		}
	}
	if c.last = e.Kind; e.Kind == trace.ConnEnded {
		c.ended = e.At
	}
}

// hundredth reports whether an event ends a hundred of one kind.
func (c *extremeCounts) hundredth(*trace.Event) bool { return c.run == 100 }

// heldBack reports whether a dial had to wait for half an hour or more: a timer brings it, and no new request.
func (c *extremeCounts) heldBack(e *trace.Event) bool {
	return c.last == trace.TimerFired && e.At-c.ended >= clock.Time(30*time.Minute)
}
