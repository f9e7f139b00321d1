package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter"
)

// shortfalls is used to test how the client rounds durations. Each wait or lease starts as a whole number of seconds
// and is reduced by one of these amounts before the client sees it. A correct client rounds it back up to the original
// value.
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

// A budget tracks the wait time shared by all attempts of one call. The client starts timing the wait at some point
// after the call begins and before the first attempt reaches the core.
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
	// Accept a range of values, because preemption or a late timer can delay an attempt after the client computes the
	// remaining wait. The lower bound subtracts all the time since the call began. The upper bound subtracts only the
	// time that had certainly passed when the client did the computation.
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
