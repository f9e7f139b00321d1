package sim

import (
	"fmt"
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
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
	if res.Verdict != Violation || !r.cluster.ClientLogs().Exist() {
		return nil
	}

	log := &Log{Clients: r.clientsOf(res.Failure)}
	if !res.Failure.QuotesLog {
		log.Lines = r.cluster.ClientLogs().Last(log.Clients, res.Step, logLinesMax)
	}
	return log
}

// clientsOf returns the clients that f identifies, or else all of them.
func (r *Runner) clientsOf(f *trace.Failure) (clients []int16) {
	if len(f.Clients) > 0 {
		return f.Clients
	}
	for c := range r.cluster.Params().Clients {
		clients = append(clients, int16(c))
	}
	return clients
}

// stuckProperties are the properties that a client can violate because a goroutine waits for too long.
var stuckProperties = []string{
	adapter.PropertyHang, adapter.PropertyLeak, adapter.PropertyCloseLeak, property.Quiescence,
	rule.Returns.String(), rule.Recovers.String(),
}

// stackLinesMax is the maximum number of stack trace lines per client in [Result.Evidence].
const stackLinesMax = 80

// withStacks returns a copy of f whose notes show where its clients' goroutines are now waiting. It returns f itself,
// which may be nil, unless f is a hang, a leak or another failure to act.
func (r *Runner) withStacks(f *trace.Failure) *trace.Failure {
	if f == nil || !f.Omission && !slices.Contains(stuckProperties, f.Property) {
		return f
	}

	f = new(*f)
	f.Notes = slices.Clip(f.Notes)
	for _, c := range r.clientsOf(f) {
		var stacks []string
		if dumper, ok := r.cluster.Client(int(c)).(adapter.StackDumper); ok {
			stacks = dumper.Stacks()
		}
		if len(stacks) > 0 {
			f.Notes = append(f.Notes, fmt.Sprintf("the goroutines of client %d are waiting here:", c))
		}
		f.Notes = append(f.Notes, stacks[:min(len(stacks), stackLinesMax)]...)
		if more := len(stacks) - stackLinesMax; more > 0 {
			f.Notes = append(f.Notes, fmt.Sprintf("%d more lines are omitted; run --stacks prints them", more))
		}
	}
	return f
}

// dumpStacks implements [Config.Stacks].
func (r *Runner) dumpStacks(report func(client int16, lines []string)) {
	for c := range r.cluster.Params().Clients {
		if dumper, ok := r.cluster.Client(c).(adapter.StackDumper); ok {
			report(int16(c), dumper.Stacks())
		}
	}
}
