package bench

import (
	"time"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// Figures are what the callers got in some runs of one outage. All are sums over those runs.
type Figures struct {
	Runs     int `json:"runs"`
	Acquires int `json:"acquires"` // acquires that were called
	Grants   int `json:"grants"`   // acquires that returned a lock

	// Unanswered counts the acquires and releases that returned without a result from the server.
	Unanswered int `json:"unanswered"`
	// Hung counts the acquires and releases that never returned.
	Hung int `json:"hung"`
	// Locks counts the grants that the server made, whether or not a caller got them.
	Locks int `json:"locks"`
	// Expired counts those that were left to their lease. Callers release every lock that they get.
	Expired int `json:"expired"`
	// Pauses adds up the longest time of each run in which the callers were at work and none got a lock.
	Pauses time.Duration `json:"pauses_ns"`
	Dials  int           `json:"dials"`
}

func (f *Figures) add(other Figures) {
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

// GrantsPerSecond divides the grants by the time in which the callers started acquires, which is 30 s per run.
func (f *Figures) GrantsPerSecond() float64 {
	return float64(f.Grants) / (float64(f.Runs) * scenario.OutageCallsEnd.Seconds())
}

// NoLock returns the number of acquires that got no lock, for whichever reason. That includes the reply T.
func (f *Figures) NoLock() int { return f.Acquires - f.Grants }

// NoLockPercent returns NoLock as a share of the acquires, from 0 to 100.
func (f *Figures) NoLockPercent() float64 { return 100 * float64(f.NoLock()) / float64(f.Acquires) }

// Pause returns the longest pause between grants in the average run.
func (f *Figures) Pause() time.Duration { return f.Pauses / time.Duration(f.Runs) }

// A meter derives the Figures of one run from its events.
type meter struct {
	Figures
	open      map[call]request // the calls that have not returned
	lastGrant trace.Time
}

type call struct {
	client int16
	op     trace.OpID
}

// A request is what the trace has shown of an open acquire. It is zero for a release.
type request struct {
	owner  trace.Owner // of its latest frame
	denied bool        // the client has read T or B for it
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
		// These outcomes do not say whether the server has denied the lock or the client has given up.
		if !r.denied {
			m.Unanswered++
		}
	}
}

// endPause ends the time without a grant. What comes after the last acquire is no pause.
func (m *meter) endPause(at trace.Time) {
	at = min(at, scenario.OutageCallsEnd)
	m.Pauses = max(m.Pauses, at-m.lastGrant)
	m.lastGrant = at
}

// finish returns the figures once the run has ended.
func (m *meter) finish() Figures {
	m.endPause(scenario.OutageCallsEnd)
	m.Runs = 1
	m.Hung = len(m.open)
	return m.Figures
}
