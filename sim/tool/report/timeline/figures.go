package timeline

import (
	"math/bits"
	"slices"
	"strings"
	"time"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
)

// Figures are the parts of a run's HTML page that cover the whole run.
type Figures struct {
	Plot    *Plot  // nil if the run is short
	History string // Porcupine's visualization, as HTML; empty if the run is long or has no operations
}

const (
	plotOpsMin          = 100
	visualizationOpsMax = 2000
)

// Figures draws the recorded run, which must have ended with res.
func (r *Recorder) Figures(res *sim.Result) *Figures {
	failure := trace.Never
	if res.Verdict != sim.Pass {
		failure = res.At
	}

	var f Figures
	var page strings.Builder
	h := r.History()
	if len(h.Ops) >= plotOpsMin {
		f.Plot = r.marks.plot(h, failure)
	}
	fits := len(h.Ops) > 0 && len(h.Ops) <= visualizationOpsMax
	if fits && checker.New().Visualize(&page, h, checker.Check(h)) == nil {
		f.History = page.String()
	}
	return &f
}

// plotColumns is a plot's horizontal resolution. Points with the same column, latency and outcome are merged, which
// bounds the plot's size for long runs.
const plotColumns = 600

// A Plot is an overview of a whole run, similar to Jepsen's latency plots. Times are expressed as column numbers.
type Plot struct {
	Columns    int        `json:"columns"`
	End        trace.Time `json:"end_ns"`
	Operations int        `json:"operations"`
	Failure    int        `json:"failure"` // -1 if the run passes

	// Points maps each outcome to its operations' (column, latency) pairs. Latencies are in nanoseconds, rounded down.
	Points  map[string][][2]int64 `json:"points"`
	Bursts  [][2]int              `json:"bursts"`  // first and last column of each fault burst
	Leaders []int                 `json:"leaders"` // columns in which the leader changed
}

// A plotter collects the fault bursts and leader changes to show in a plot. It omits bursts that injected no faults.
type plotter struct {
	bursts  [][2]trace.Time
	leaders []trace.Time
	leader  int16
	began   trace.Time // start of the current burst if it has injected no fault yet; otherwise Never
}

func (p *plotter) observe(e *trace.Event) {
	// Ignore faults that can also occur between bursts, because the burst may not have caused them.
	ofBurst := e.Fault != fault.None && e.Fault.Row().When == fault.InBursts
	if ofBurst && !e.IsDetail() && p.began != trace.Never {
		p.bursts = append(p.bursts, [2]trace.Time{p.began, trace.Never})
		p.began = trace.Never
	}

	switch e.Kind {
	case trace.FaultsBegan:
		p.began = e.At
	case trace.FaultsEnded:
		if p.began == trace.Never && len(p.bursts) > 0 { // The events may begin in the middle of a burst.
			p.bursts[len(p.bursts)-1][1] = e.At
		}
		p.began = trace.Never
	case trace.LeaderChanged:
		if e.Node != trace.None && e.Node != p.leader && e.Step > 0 {
			p.leaders = append(p.leaders, e.At)
		}
		if e.Node != trace.None {
			p.leader = e.Node
		}
	}
}

// plot builds the plot for history h. failure is the time of the run's failure, or trace.Never if it passed.
func (p *plotter) plot(h *model.History, failure trace.Time) *Plot {
	// End the plot at the last operation rather than at the end of the run. A run can sit idle for a long time after
	// its last operation, waiting for leases to expire and faults to stop.
	var end trace.Time
	for i := range h.Ops {
		if !h.Ops[i].Lane {
			end = max(end, trace.Time(h.Ops[i].Return.At))
		}
	}
	if failure != trace.Never {
		end = max(end, failure)
	}
	column := func(at trace.Time) int { return int(min(at, end) / (end/plotColumns + 1)) }

	v := &Plot{Columns: plotColumns, End: end, Operations: len(h.Ops), Failure: -1, Points: map[string][][2]int64{}}
	if failure != trace.Never {
		v.Failure = column(failure)
	}
	for i := range h.Ops {
		op := &h.Ops[i]
		point := [2]int64{int64(column(trace.Time(op.Call.At))), coarse(op.Return.At - op.Call.At)}
		v.Points[op.Outcome.String()] = append(v.Points[op.Outcome.String()], point)
	}
	for outcome, points := range v.Points {
		slices.SortFunc(points, func(a, b [2]int64) int { return slices.Compare(a[:], b[:]) })
		v.Points[outcome] = slices.Compact(points)
	}

	for _, b := range p.bursts {
		v.Bursts = append(v.Bursts, [2]int{column(b[0]), column(b[1])})
	}
	for _, at := range p.leaders {
		v.Leaders = append(v.Leaders, column(at))
	}
	v.Bursts = slices.Compact(v.Bursts)
	v.Leaders = slices.Compact(v.Leaders)
	return v
}

// coarse clamps a latency in nanoseconds to at least 100 µs, then rounds it down to three significant bits.
func coarse(latency int64) int64 {
	latency = max(latency, int64(100*time.Microsecond))
	shift := bits.Len64(uint64(latency)) - 3
	return latency >> shift << shift
}
