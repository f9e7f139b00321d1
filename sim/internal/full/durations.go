package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter"
)

// drawDurations returns options that round up to wait and lease, which are whole seconds.
func (p *process) drawDurations(wait, lease time.Duration) client.AcquireOptions {
	if wait == time.Second && p.oneIn("zero-wait", 4) { // A wait of 0 also queues for one second.
		wait = 0
	}
	wait, lease = p.env.Shorten(wait, lease)
	if lease > time.Second && lease%time.Second == time.Millisecond {
		lease -= time.Millisecond - time.Nanosecond // Our client promises to round up even a fraction of a millisecond.
	}
	return client.AcquireOptions{Wait: wait, Lease: lease}
}

// wholeSeconds rounds d up to whole seconds, and to at least one (rule seconds).
func wholeSeconds(d time.Duration) time.Duration {
	return max(time.Second, (d + time.Second - 1).Truncate(time.Second))
}

// A tag identifies a call by its key and rounded lease. The workload keeps tags unique among a client's open acquires.
type tag struct {
	key   string
	lease time.Duration
}

// callOf returns the call in progress that an acquire input belongs to, or nil. It reports an input whose lease matches
// none of the calls for its key.
func (m *monitor) callOf(in *demux.Input) *acquire {
	lease := time.Duration(in.Lease) * time.Millisecond
	if a := m.calls[tag{in.Key, wholeSeconds(lease)}]; a != nil {
		return a
	}

	var asked []time.Duration
	for t, a := range m.calls {
		if t.key == in.Key {
			asked = append(asked, a.options.Lease)
		}
	}
	if len(asked) > 0 { // The simulator reports a wrong key (rule terms).
		slices.Sort(asked)
		fail(m.env, adapter.PropertyReports, "an acquire requests the wrong lease",
			fmt.Sprintf("the calls in progress for %q asked for leases of %v", in.Key, asked),
			fmt.Sprintf("the core received %v, which lasts %v", lease, wholeSeconds(lease)))
	}
	return nil
}

// checkWait verifies that each attempt requests the caller's remaining wait time. The simulator cannot check this
// precisely, because it must also accept clients that round a wait down instead of up.
func (a *acquire) checkWait(in *demux.Input) {
	// We do not know exactly when the client computed the remaining wait, because preemption may have delayed the
	// attempt. Accept any value that it could have computed.
	elapsed := time.Since(a.called)
	least, most := a.options.Wait-elapsed, a.options.Wait
	attempt := "an acquire"
	if t := &a.attempts; !t.waitAt.IsZero() {
		attempt = "a retry"
		most -= t.waitAt.Sub(t.first)
	}

	got := time.Duration(in.Wait) * time.Millisecond
	report := func(problem, bound string, limit time.Duration) {
		a.fail(attempt+problem,
			fmt.Sprintf("the caller asked to wait %v for %q, %v ago", a.options.Wait, in.Key, elapsed),
			fmt.Sprintf("the core received %v, which queues for %v; expected %s %v",
				got, wholeSeconds(got), bound, wholeSeconds(limit)))
	}
	switch {
	case wholeSeconds(got) < wholeSeconds(least):
		report(" requests too short a wait", "at least", least)
	case wholeSeconds(got) > wholeSeconds(most):
		report(" requests too long a wait", "at most", most)
	}
}
