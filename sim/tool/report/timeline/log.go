package timeline

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim"
)

const (
	// LogLinesMax is the maximum number of client log lines in a timeline. Older lines are dropped.
	LogLinesMax = 10_000
	// causalLogLinesMax is the maximum number of log lines shown in a counterexample.
	causalLogLinesMax = 20
)

// A logWindow counts client log lines so that the Recorder can enforce LogLinesMax.
type logWindow struct {
	added   int // lines added since the last trim
	dropped int // total lines dropped
}

// Log adds a printed line after the latest recorded event. Use it for output that is not already part of the trace.
func (r *Recorder) Log(line trace.LogLine) {
	if e := line.Event(); e.Step <= r.lastStep {
		r.add(&stamped{Event: *e})
		r.limitLog(e)
	}
}

// limitLog bounds the memory used by client logs. It trims the log every [LogLinesMax] lines, so the log never holds
// more than 2*LogLinesMax lines.
func (r *Recorder) limitLog(e *trace.Event) {
	if e.Kind != trace.ClientLogged {
		return
	}
	if r.log.added++; r.log.added == LogLinesMax {
		r.trimLog()
	}
}

// trimLog drops all but the latest LogLinesMax client log lines.
func (r *Recorder) trimLog() {
	excess := -LogLinesMax
	for i := range r.recent {
		if r.recent[i].Kind == trace.ClientLogged {
			excess++
		}
	}
	r.log = logWindow{dropped: r.log.dropped + max(0, excess)}
	r.recent = slices.DeleteFunc(r.recent, func(e *stamped) bool {
		if e.Kind != trace.ClientLogged {
			return false
		}
		excess--
		return excess >= 0
	})
}

// logLine renders a log line as an unnumbered event, which is never linked as a cause.
func logLine(e *trace.Event) Event {
	v := Detail(e)
	v.Client = hostName(e.Client)
	return v
}

// markLog selects the log lines to show in a counterexample. It picks the last few lines printed before the failure,
// ignoring clients that were not involved. If the explanation quotes the same lines, markLog removes them from it.
func (r *Recorder) markLog(res *sim.Result) {
	run := &r.timeline.Run
	run.LogDropped = r.log.dropped
	if res.Verdict == sim.Pass {
		return
	}

	lastStep := res.Step
	if res.Failure != nil && res.Failure.QuotesLog {
		// The failure already quotes the end of the log. Skip the last step, whose crash dump would crowd out earlier
		// lines.
		lastStep--
	}
	lines := r.timeline.Select(func(e *Event) bool {
		concerned := res.Log == nil || slices.Contains(res.Log.Clients, e.raw.Client)
		return e.raw.Kind == trace.ClientLogged && e.Step <= lastStep && concerned
	})
	for _, e := range lines[max(0, len(lines)-causalLogLinesMax):] {
		e.Causal = true
		quoted := trace.LogLine{Client: trace.None, Text: string(e.raw.Data)}.String()
		if i := slices.Index(run.Explanation, quoted); i >= 0 {
			run.Explanation = slices.Delete(run.Explanation, i, i+1)
		}
	}
}
