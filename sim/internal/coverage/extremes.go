package coverage

import (
	"time"

	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

const numExtremes = 15

// extremes are the greatest values, and names that are easily confused. Only a few worlds have them. Their counters
// show that a sweep still meets them.
var extremes = [numExtremes]struct {
	probe probe.Probe
	in    func(p *cluster.Params) bool // the worlds that can show it
	kind  trace.Kind
	shows func(c *extremeListener, e *trace.Event) bool // nil: every event of this kind does
}{
	{probe.New("large/wait"), isSlow, trace.FrameSent, waitsLong},
	{probe.New("large/lease"), isSlow, trace.OutcomeReached, holdsLong},
	{probe.New("large/back-off"), isSlow, trace.DialStarted, (*extremeListener).heldBack},
	{probe.New("large/clock"), func(p *cluster.Params) bool { return p.Uptime > 0 }, trace.AcquireCalled, nil},
	{probe.New("large/counters"), func(p *cluster.Params) bool { return p.Core.First > 0 }, trace.OutcomeReached, nil},
	{probe.New("large/operations"), func(p *cluster.Params) bool { return p.OpShift > 0 }, trace.OutcomeReached, nil},
	{probe.New("large/token-steps"), func(p *cluster.Params) bool { return p.Server.TokenStep > 0 }, trace.OutcomeReached, granted},
	{probe.New("large/addresses"), func(p *cluster.Params) bool { return p.Aliases }, trace.DialStarted, nil},
	{probe.New("large/full"), isCrowd, trace.OutcomeReached, refused},
	{probe.New("large/write"), isCrowd, trace.FrameWritten, (*extremeListener).hundredth},
	{probe.New("large/requeue"), isCrowd, trace.FrameUnsent, (*extremeListener).hundredth},
	{probe.New("large/read"), isCrowd, trace.ReplyRead, (*extremeListener).hundredth},
	{probe.New("large/settle"), isCrowd, trace.OutcomeReached, (*extremeListener).hundredth},
	{probe.New("alike/request"), isAlike, trace.FrameSent, nil},
	{probe.New("alike/forged-reply"), isAlike, trace.ReplyForged, nil},
}

func isSlow(p *cluster.Params) bool {
	return p.Workload.WaitsMax > 1<<30 || p.Workload.LeaseMax > 1<<30 || p.Core.Grace == time.Hour
}
func isCrowd(p *cluster.Params) bool { return p.Callers > 100 }
func isAlike(p *cluster.Params) bool { return p.Names != nil && p.Names != cluster.LongNames }

func waitsLong(_ *extremeListener, e *trace.Event) bool { return e.Wait > 1<<30 }
func holdsLong(_ *extremeListener, e *trace.Event) bool { return e.Lease > 1<<30 }
func granted(_ *extremeListener, e *trace.Event) bool   { return e.Outcome == trace.Granted }
func refused(_ *extremeListener, e *trace.Event) bool   { return e.Cause == trace.CauseFull }

// extremeListener counts them, in the order of extremes. It is a cluster.Listener.
type extremeListener struct {
	counts *probe.Counts
	in     [numExtremes]bool // those that the present world can show
	some   bool              // there are such
	last   trace.Kind        // of the event before
	run    int               // how many events in a row had this kind
	ended  clock.Time        // when the last connection ended
}

func (c *extremeListener) Reset(p *cluster.Params) {
	c.last, c.run, c.ended, c.some = trace.Nothing, 0, 0, false
	for i := range extremes {
		c.in[i] = extremes[i].in(p)
		c.some = c.some || c.in[i]
	}
}

func (c *extremeListener) Observe(e *trace.Event) {
	if !c.some {
		return
	}
	if c.run++; e.Kind != c.last {
		c.run = 1
	}
	for i := range extremes {
		if x := &extremes[i]; c.in[i] && x.kind == e.Kind && (x.shows == nil || x.shows(c, e)) {
			c.counts.Hit(x.probe)
		}
	}
	if c.last = e.Kind; e.Kind == trace.ConnEnded {
		c.ended = e.At
	}
}

// hundredth reports whether an event ends a hundred of one kind.
func (c *extremeListener) hundredth(*trace.Event) bool { return c.run == 100 }

// heldBack reports whether a dial had to wait for half an hour or more: a timer brings it, and no new request.
func (c *extremeListener) heldBack(e *trace.Event) bool {
	return c.last == trace.TimerFired && e.At-c.ended >= clock.Time(30*time.Minute)
}
