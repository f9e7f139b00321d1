package sim

import (
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// logLinesMax is the maximum length of [Log.Lines].
const logLinesMax = 10

// A Log is an excerpt of the client logs relevant to a violation. Logs can contain values such as process IDs that
// differ between runs of the same seed. To keep results reproducible, nothing else in a [Result] depends on the Log.
type Log struct {
	// Clients lists the clients involved in the violation, in ascending order. If the violation does not identify a
	// client, all clients are listed.
	Clients []int16 `json:"clients"`
	// Lines holds the last ten lines the clients logged up to the failing step. It is empty if [Result.Evidence]
	// already quotes the log.
	Lines []trace.LogLine `json:"lines,omitempty"`
}

// logOf builds the [Result.Log] for res.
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
