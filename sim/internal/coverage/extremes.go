package coverage

import (
	"math"
	"time"

	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

// An extreme is a probe with the conditions under which it is hit.
type extreme struct {
	probe   probe.Probe
	applies func(p *cluster.Params) bool // whether a run can hit the probe
	kind    trace.Kind
	matches func(l *extremeListener, e *trace.Event) bool // whether an event of that kind hits it; nil means always
}

// extremes lists the probes for very large values and for easily confused names. Few runs have such parameters; the
// probes show that a sweep still draws them, and that they take effect.
var extremes = []extreme{
	{probe.New("large/wait"), isSlow, trace.FrameSent, waitsLong},
	{probe.New("large/lease"), isSlow, trace.OutcomeReached, holdsLong},
	{probe.New("large/back-off"), isSlow, trace.DialStarted, (*extremeListener).backedOff},
	{probe.New("large/clock"), func(p *cluster.Params) bool { return p.Uptime > 0 }, trace.AcquireCalled, nil},
	{probe.New("large/counters"), hasLargeCounters, trace.OutcomeReached, nil},
	{probe.New("large/operations"), func(p *cluster.Params) bool { return p.OpShift > 0 }, trace.OutcomeReached, nil},
	{probe.New("large/token-steps"), skipsTokens, trace.OutcomeReached, granted},
	{probe.New("large/addresses"), func(p *cluster.Params) bool { return p.Aliases }, trace.DialStarted, nil},
	{probe.New("large/full"), isCrowd, trace.OutcomeReached, refused},
	{probe.New("large/write"), isCrowd, trace.FrameWritten, (*extremeListener).hundredth},
	{probe.New("large/requeue"), isCrowd, trace.FrameUnsent, (*extremeListener).hundredth},
	{probe.New("large/read"), isCrowd, trace.ReplyRead, (*extremeListener).hundredth},
	{probe.New("large/settle"), isCrowd, trace.OutcomeReached, (*extremeListener).hundredth},
	{probe.New("similar/request"), hasSimilarNames, trace.FrameSent, nil},
	{probe.New("similar/forged-reply"), hasSimilarNames, trace.ReplyForged, nil},
}

// longMillis is the longest wait or lease, in milliseconds, whose seconds fit a signed 16-bit integer.
const longMillis = math.MaxInt16 * 1000

func isSlow(p *cluster.Params) bool {
	return p.Workload.WaitsMax > longMillis || p.Workload.LeaseMax > longMillis || tuning(p).Grace == time.Hour
}

func tuning(p *cluster.Params) *demux.Options { return p.Tuning.(*demux.Options) }

func hasLargeCounters(p *cluster.Params) bool { return tuning(p).First > 0 }
func skipsTokens(p *cluster.Params) bool      { return p.Server.TokenStep > 0 }
func isCrowd(p *cluster.Params) bool          { return p.Callers > 100 }
func hasSimilarNames(p *cluster.Params) bool  { return p.Names != nil && p.Names != cluster.LongNames }

func waitsLong(_ *extremeListener, e *trace.Event) bool { return e.Wait > longMillis }
func holdsLong(_ *extremeListener, e *trace.Event) bool { return e.Lease > longMillis }
func granted(_ *extremeListener, e *trace.Event) bool   { return e.Outcome == trace.Granted }
func refused(_ *extremeListener, e *trace.Event) bool   { return e.Cause == trace.CauseFull }

// An extremeListener is a [cluster.Listener] that counts the probes in extremes.
type extremeListener struct {
	counts *probe.Counts
	active []*extreme // the probes that the current run can hit
	last   trace.Kind // kind of the previous event
	streak int        // number of consecutive events of that kind
	ended  clock.Time // when the last connection ended
}

func (l *extremeListener) Reset(p *cluster.Params) {
	*l = extremeListener{counts: l.counts, active: l.active[:0]}
	for i := range extremes {
		if x := &extremes[i]; x.applies(p) {
			l.active = append(l.active, x)
		}
	}
}

func (l *extremeListener) Observe(e *trace.Event) {
	if len(l.active) == 0 {
		return
	}

	l.streak++
	if e.Kind != l.last {
		l.streak = 1
	}

	for _, x := range l.active {
		if x.kind == e.Kind && (x.matches == nil || x.matches(l, e)) {
			l.counts.Hit(x.probe)
		}
	}

	l.last = e.Kind
	if e.Kind == trace.ConnEnded {
		l.ended = e.At
	}
}

// hundredth reports whether the current event is the hundredth of its kind in a row.
func (l *extremeListener) hundredth(*trace.Event) bool { return l.streak == 100 }

// backedOff reports whether a dial was delayed by a back-off of at least half an hour. Such a dial follows a timer, not
// a new request.
func (l *extremeListener) backedOff(e *trace.Event) bool {
	return l.last == trace.TimerFired && e.At-l.ended >= clock.Time(30*time.Minute)
}
