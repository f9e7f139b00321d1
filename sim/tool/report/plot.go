package report

import (
	"math/bits"
	"slices"
	"time"

	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// plotColumns is the width of a plot. It has one mark of a kind per column and latency, however long the run is.
const plotColumns = 600

// A plot is the overview of a whole run, like the latency plot of a Jepsen report. Times are column numbers.
type plot struct {
	Columns    int        `json:"columns"`
	End        trace.Time `json:"end_ns"`
	Operations int        `json:"operations"`
	Failure    int        `json:"failure"` // -1 if the run passes

	// Points has the time and the latency of the operations, by outcome. Latencies are in nanoseconds, rounded down.
	Points  map[string][][2]int64 `json:"points"`
	Bursts  [][2]int              `json:"bursts"`  // first and last column
	Leaders []int                 `json:"leaders"` // when another node becomes the leader
}

// A plotter collects the events that a plot marks. It leaves out the bursts in which no fault occurs.
type plotter struct {
	bursts  [][2]trace.Time
	leaders []trace.Time
	leader  int16
	began   trace.Time // of the current burst, until it has a fault; otherwise Never
}

func (p *plotter) observe(e *trace.Event) {
	// A fault that also strikes between bursts says nothing about this one.
	ofBurst := e.Fault != fault.None && e.Fault.Row().When == fault.InBursts
	if ofBurst && !e.IsDetail() && p.began != trace.Never {
		p.bursts = append(p.bursts, [2]trace.Time{p.began, trace.Never})
		p.began = trace.Never
	}

	switch e.Kind {
	case trace.FaultsBegan:
		p.began = e.At
	case trace.FaultsEnded:
		if p.began == trace.Never {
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

// plot returns the plot of the run with history h, which fails at the given time or trace.Never.
func (p *plotter) plot(h *model.History, failure trace.Time) *plot {
	// The run may idle for long after its last operation, until the leases and the last burst have ended.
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

	v := &plot{Columns: plotColumns, End: end, Operations: len(h.Ops), Failure: -1, Points: map[string][][2]int64{}}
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

// coarse rounds a latency in nanoseconds down to three significant bits, and up to 100 µs.
func coarse(latency int64) int64 {
	latency = max(latency, int64(100*time.Microsecond))
	shift := bits.Len64(uint64(latency)) - 3
	return latency >> shift << shift
}
