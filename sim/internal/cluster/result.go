package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
)

// ending records how a run ended. Invariant violations are tracked separately by the checker.
type ending struct {
	quiescent bool
	fatal     *trace.Failure // why a client cannot continue
	err       error          // why a client cannot be tested
}

// recoverClient ends the run cleanly if client code panicked or a part of the cluster halted the step. It must be
// deferred.
func (c *Cluster) recoverClient() {
	if recovered := recover(); recovered != nil {
		fatal, err := c.clients.Blame(recovered)
		c.workload.NoteInvalidCall(fatal)
		c.ending.fatal, c.ending.err = cmp.Or(fatal, c.ending.fatal), cmp.Or(err, c.ending.err)
	}
}

// Quiescent reports whether the run ended because there was nothing left to do.
func (c *Cluster) Quiescent() bool { return c.ending.quiescent }

// Halted reports whether the run ended because a client could not continue.
func (c *Cluster) Halted() bool { return c.ending.fatal != nil || c.ending.err != nil }

// Err returns the error that prevented a client from being tested, or nil.
func (c *Cluster) Err() error { return c.ending.err }

// Hash returns a hash of the events since Reset. The same run produces the same hash on every platform.
func (c *Cluster) Hash() uint64 { return c.env.Hash() }

// ServerFault returns the fault that made the server deliberately violate a protocol assumption, or fault.None.
func (c *Cluster) ServerFault() fault.Fault { return c.env.ServerFault() }

// ServerAtFault reports whether the server violated a protocol assumption, deliberately or not.
func (c *Cluster) ServerAtFault() bool { return c.env.Checker().ServerAtFault() }

// Score returns the run's results so far for each invariant.
func (c *Cluster) Score() invariant.Score { return c.env.Checker().Score() }

// Failures returns all distinct failures so far, earliest first. Within a step, invariant violations come first, then
// failures reported by the client itself, then the failure that ended the run. The caller must not modify the slice.
func (c *Cluster) Failures() []*trace.Failure {
	all := c.env.Checker().Failures()
	for _, f := range c.clients.Findings() {
		all = withFailure(all, f)
	}
	return withFailure(all, c.ending.fatal)
}

// withFailure inserts f into a copy of the given slice, which must be sorted by step. The new failure goes after any
// others from the same step. If f is nil, the slice is returned unchanged.
func withFailure(all []*trace.Failure, f *trace.Failure) []*trace.Failure {
	if f == nil {
		return all
	}
	at := len(all)
	for at > 0 && all[at-1].Step > f.Step {
		at--
	}
	return slices.Insert(slices.Clip(all), at, f)
}

// Overdue reports whether the cluster has reached its deadline for becoming quiescent; see Params.QuiescentIn.
func (c *Cluster) Overdue() bool { return c.Now() >= c.env.QuiescentBy() }

// pendingCallsMax is the number of calls that PendingWork names for each client.
const pendingCallsMax = 4

// PendingWork returns a human-readable description of the work that keeps the cluster from becoming quiescent.
func (c *Cluster) PendingWork() []string {
	p := c.Params()
	lines := []string{fmt.Sprintf("no faults or new acquires since %s s, but work is still pending at %s s",
		trace.Seconds(c.env.QuiescentBy()-p.QuiescentIn), trace.Seconds(c.Now()))}
	for i := range p.Clients {
		var open []string
		for _, op := range c.workload.OpenCalls(i) {
			open = append(open, "the "+trace.OperationText(int16(i), op))
		}
		if len(open) > pendingCallsMax {
			open = append(open[:pendingCallsMax], fmt.Sprint(len(open)-pendingCallsMax, " more"))
		}
		if c.clients.IsShuttingDown(i) {
			open = append(open, fmt.Sprintf("client %d's Close", i))
		}
		if open != nil {
			lines = append(lines, "these calls have not returned: "+strings.Join(open, ", "))
		}
		if !c.clients.IsClosed(i) {
			lines = append(lines, c.env.Checker().DescribeDials(i)...)
		}
	}
	return lines
}

// Client returns the i'th instance of the client under test, for 0 <= i < Params.Clients.
func (c *Cluster) Client(i int) adapter.Client { return c.clients.Process(i) }

// Deadlines returns the time at which each client next wants to be woken, as last reported by its Deadline method. Each
// time is on that client's local clock. These are not the deadlines that callers pass to Acquire.
func (c *Cluster) Deadlines() (all [trace.MaxClients]clock.Time) {
	for i := range c.Params().Clients {
		all[i] = c.clients.Wake(i)
	}
	return all
}

// ClientLogs returns the clients' recent log lines.
func (c *Cluster) ClientLogs() *clients.Logs { return c.clients.Logs() }
