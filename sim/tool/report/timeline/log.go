package timeline

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim"
)

const (
	// LogLinesMax is the most lines of the clients' logs that a timeline has. If there are more, it has the latest.
	LogLinesMax = 10_000
	// causalLogLinesMax is how many of them a counterexample shows.
	causalLogLinesMax = 20
)

// Stacks shows what the goroutines of a guest are doing.
type Stacks struct {
	Client string   `json:"client"`
	Step   int64    `json:"step"`  // the stacks are those after this step
	Lines  []string `json:"lines"` // nil if the client has crashed
}

// A logWindow counts the lines of the clients' logs in a recording.
type logWindow struct {
	added   int // since they were last counted
	dropped int // because of LogLinesMax
}

// Log adds a line that was printed after the latest event of the run, and that has not come as an event itself.
func (r *Recorder) Log(line trace.LogLine) {
	if e := line.Event(); e.Step <= r.lastStep {
		r.add(stamped{Event: *e})
		r.limitLog(e)
	}
}

// limitLog notes that e was recorded, and keeps the lines of logs in memory below twice [LogLinesMax].
func (r *Recorder) limitLog(e *trace.Event) {
	if e.Kind != trace.ClientLogged {
		return
	}
	if r.log.added++; r.log.added == LogLinesMax {
		r.forgetLog()
	}
}

// forgetLog keeps only the latest LogLinesMax lines of the clients' logs.
func (r *Recorder) forgetLog() {
	excess := -LogLinesMax
	for i := range r.recent {
		if r.recent[i].Kind == trace.ClientLogged {
			excess++
		}
	}
	r.log = logWindow{dropped: r.log.dropped + max(0, excess)}
	r.recent = slices.DeleteFunc(r.recent, func(e stamped) bool {
		if e.Kind != trace.ClientLogged {
			return false
		}
		excess--
		return excess >= 0
	})
}

// logLine renders a line of a log. It gets no number and is the cause of nothing.
func logLine(e *trace.Event) Event {
	v := Detail(e)
	v.Client = hostName(e.Client)
	v.raw = *e
	return v
}

// markLog marks the lines of the logs that belong in a counterexample: the last ones before the failure, of the clients
// that it is about.
func (r *Recorder) markLog(res *sim.Result) {
	r.timeline.Run.LogDropped = r.log.dropped
	if res.Verdict == sim.Pass {
		return
	}

	lastStep := res.Step
	if res.Failure != nil && res.Failure.QuotesLog { // The report of a crash would displace all that led to it.
		lastStep--
	}
	lines := r.timeline.Select(func(e *Event) bool {
		concerned := res.Log == nil || slices.Contains(res.Log.Clients, e.raw.Client)
		return e.raw.Kind == trace.ClientLogged && e.Step <= lastStep && concerned
	})
	for _, e := range lines[max(0, len(lines)-causalLogLinesMax):] {
		e.Causal = true
	}
}
