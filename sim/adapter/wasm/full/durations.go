package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter"
)

// shortfalls lists amounts that we subtract from waits and leases to test rounding. The original durations are whole
// seconds, so a correct client restores them by rounding up.
var shortfalls = [...]time.Duration{
	0,                             // catches rounding up a value that is already exact
	time.Nanosecond,               // catches truncating to seconds
	600 * time.Millisecond,        // catches rounding to the nearest second
	time.Second - time.Nanosecond, // catches truncating or rounding to any smaller unit
}

// drawDurations returns options that round up to wait and lease, which are whole seconds.
func (p *process) drawDurations(wait, lease time.Duration) client.AcquireOptions {
	wait -= shortfalls[p.env.Choose("wait-shortfall", len(shortfalls))]
	lease -= shortfalls[p.env.Choose("lease-shortfall", len(shortfalls))]
	return client.AcquireOptions{Wait: max(wait, 0), Lease: max(lease, time.Millisecond)}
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

// A budget tracks the wait time shared by all attempts of one call. We do not know exactly when the client starts its
// timer, so we record the earliest and latest possible times (called and first).
type budget struct {
	client.AcquireOptions // as requested by the caller

	called time.Time
	first  time.Time // when the first attempt reached the core; zero until then
	latest time.Time // when the latest attempt reached the core
}

// shortestPause is the minimum backoff that client.Retry documents.
const shortestPause = 10 * time.Millisecond

// checkDurations compares an acquire that reaches the core with the calls in progress.
func (m *monitor) checkDurations(in *demux.Input) {
	if m.closing {
		return // Close interrupts a Retry's pause, and the core refuses the attempt.
	}
	lease := time.Duration(in.Lease) * time.Millisecond
	if b := m.budgets[tag{in.Key, wholeSeconds(lease)}]; b != nil {
		m.checkWait(in, b)
		return
	}

	var asked []time.Duration
	for t, b := range m.budgets {
		if t.key == in.Key {
			asked = append(asked, b.Lease)
		}
	}
	if len(asked) > 0 { // The simulator reports a wrong key (rule terms).
		slices.Sort(asked)
		fail(m.env, adapter.PropertyReports, "an acquire requests the wrong lease",
			fmt.Sprintf("the calls in progress for %q asked for leases of %v", in.Key, asked),
			fmt.Sprintf("the core received %v, which lasts %v", lease, wholeSeconds(lease)))
	}
}

// checkWait verifies that each attempt requests the caller's remaining wait time. The simulator cannot check this
// precisely, because it must also accept clients that round a wait down instead of up.
func (m *monitor) checkWait(in *demux.Input, b *budget) {
	// We do not know exactly when the client computed the remaining wait, because preemption or a late timer may have
	// delayed the attempt. Accept any value that it could have computed.
	now := time.Now()
	least, most := b.Wait-now.Sub(b.called), b.Wait
	attempt := "an acquire"
	if b.first.IsZero() {
		b.first = now
	} else {
		attempt = "a retry"
		most -= b.latest.Sub(b.first) + min(now.Sub(b.latest), shortestPause)
	}
	b.latest = now

	got := time.Duration(in.Wait) * time.Millisecond
	report := func(problem, bound string, limit time.Duration) {
		fail(m.env, adapter.PropertyReports, attempt+problem,
			fmt.Sprintf("the caller asked to wait %v for %q, %v ago", b.Wait, in.Key, now.Sub(b.called)),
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
