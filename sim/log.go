package sim

import (
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// logLinesMax bounds [Log.Lines].
const logLinesMax = 10

// A Log is the part of the clients' logs that bears on a violation. Nothing else in a [Result] depends on it, and it
// may differ between two runs of a seed, for example in a process ID.
type Log struct {
	// Clients has the clients that the violation is about, in rising order. If it names none, that is all of them.
	Clients []int16 `json:"clients"`
	// Lines has their last ten lines up to the step of the violation. It is empty if the evidence quotes them.
	Lines []trace.LogLine `json:"lines,omitempty"`
}

// logOf returns the [Result.Log] of res.
func (r *Runner) logOf(res *Result) *Log {
	if res.Verdict != Violation || !r.cluster.HasClientLogs() {
		return nil
	}

	log := &Log{Clients: res.Failure.Clients}
	if len(log.Clients) == 0 {
		for c := range r.cluster.Params().Clients {
			log.Clients = append(log.Clients, int16(c))
		}
	}
	if !res.Failure.QuotesLog {
		log.Lines = r.cluster.ClientLog(log.Clients, res.Step, logLinesMax)
	}
	return log
}

// dumpStacks implements [Config.Stacks].
func (r *Runner) dumpStacks(report func(client int16, lines []string)) {
	for c := range r.cluster.Params().Clients {
		if dumper, ok := r.cluster.Client(c).(adapter.StackDumper); ok {
			report(int16(c), dumper.Stacks())
		}
	}
}
