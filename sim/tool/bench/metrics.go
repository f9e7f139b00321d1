package bench

import (
	"time"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// Metrics describes what callers experienced during one kind of outage. Every field is summed over all runs.
type Metrics struct {
	Runs     int `json:"runs"`
	Acquires int `json:"acquires"` // acquires started
	Grants   int `json:"grants"`   // acquires that returned a lock

	// Unanswered counts the acquires and releases that returned without a result from the server.
	Unanswered int `json:"unanswered"`
	// Hung counts the acquires and releases that never returned.
	Hung int `json:"hung"`
	// Locks counts the grants issued by the server, whether or not they reached a caller.
	Locks int `json:"locks"`
	// Expired counts the locks freed by lease expiry rather than by a release. Callers release every lock they receive.
	Expired int `json:"expired"`
	// Pauses is the sum of each run's longest interval in which callers were active but none obtained a lock.
	Pauses time.Duration `json:"pauses_ns"`
	Dials  int           `json:"dials"`
}

func (f *Metrics) add(other Metrics) {
	f.Runs += other.Runs
	f.Acquires += other.Acquires
	f.Grants += other.Grants
	f.Unanswered += other.Unanswered
	f.Hung += other.Hung
	f.Locks += other.Locks
	f.Expired += other.Expired
	f.Pauses += other.Pauses
	f.Dials += other.Dials
}

// GrantsPerSecond returns the average grant rate over the 30 s of each run during which callers start acquires.
func (f *Metrics) GrantsPerSecond() float64 {
	return float64(f.Grants) / (float64(f.Runs) * scenario.OutageCallsEnd.Seconds())
}

// NoLock returns the number of acquires that did not obtain a lock for any reason, including a T (timed out) reply.
func (f *Metrics) NoLock() int { return f.Acquires - f.Grants }

// NoLockPercent returns NoLock as a percentage of all acquires, from 0 to 100.
func (f *Metrics) NoLockPercent() float64 { return 100 * float64(f.NoLock()) / float64(f.Acquires) }

// Pause returns the longest gap between grants, averaged over all runs.
func (f *Metrics) Pause() time.Duration { return f.Pauses / time.Duration(f.Runs) }

// A meter computes one run's Metrics from its events.
type meter struct {
	Metrics
	open      map[call]request // calls in progress
	lastGrant trace.Time
}

type call struct {
	client int16
	op     trace.OpID
}

// A request tracks an acquire in progress. Releases use the zero value.
type request struct {
	owner  trace.Owner // owner in the most recently written frame
	denied bool        // the client read a T (timed out) or B (busy) reply
}

func newMeter() *meter { return &meter{open: map[call]request{}} }

func (m *meter) observe(e *trace.Event) {
	id := call{client: e.Client, op: e.Op}
	switch e.Kind {
	case trace.AcquireCalled:
		m.Acquires++
		m.open[id] = request{}
	case trace.ReleaseCalled:
		m.open[id] = request{}
	case trace.FrameWritten:
		if _, isOpen := m.open[id]; isOpen && e.Frame == wire.OpAcquire {
			m.open[id] = request{owner: e.Owner}
		}
	case trace.ReplyRead:
		if e.Frame == wire.OpTimedOut || e.Frame == wire.OpBusy {
			m.noteDenial(e.Owner)
		}
	case trace.OutcomeReached:
		m.noteOutcome(e, m.open[id])
		delete(m.open, id)
	case trace.DialStarted:
		m.Dials++
	case trace.LockGranted:
		m.Locks++
	case trace.LockFreed:
		if !e.Released {
			m.Expired++
		}
	}
}

func (m *meter) noteDenial(owner trace.Owner) {
	for id, r := range m.open {
		if r.owner == owner {
			m.open[id] = request{owner: owner, denied: true}
		}
	}
}

func (m *meter) noteOutcome(e *trace.Event, r request) {
	switch {
	case e.Outcome == trace.Granted:
		m.Grants++
		m.endPause(e.At)
	case e.Outcome == trace.NotSent, e.Outcome.InDoubt():
		m.Unanswered++
	case e.Outcome == trace.Expired, e.Outcome == trace.Refused:
		// The outcome alone does not show whether the server denied the lock or the client gave up.
		if !r.denied {
			m.Unanswered++
		}
	}
}

// endPause ends the current gap between grants. Time after the callers stop acquiring does not count.
func (m *meter) endPause(at trace.Time) {
	at = min(at, scenario.OutageCallsEnd)
	m.Pauses = max(m.Pauses, at-m.lastGrant)
	m.lastGrant = at
}

// finish returns the final metrics. Call it after the run ends.
func (m *meter) finish() Metrics {
	m.endPause(scenario.OutageCallsEnd)
	m.Runs = 1
	m.Hung = len(m.open)
	return m.Metrics
}
