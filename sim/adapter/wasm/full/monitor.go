package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// A monitor watches the steps of a client's core, and checks the I/O loop against them. It needs no locks,
// since this package is never preempted.
type monitor struct {
	env *guest.Env

	due     time.Time   // the core's deadline, or zero
	alarm   *time.Timer // fires at due, as the loop's timer should; the simulator may deliver both late
	alarmAt time.Time   // when it fired, if no step has followed yet, and otherwise zero

	conns   map[demux.Generation]*connState // connections between EffectDial and InputClosed
	writes  map[string]int                  // writes that the core asked for and the transport has not seen
	streams int                             // connections of the transport that are dialing or open

	callers   int                     // calls to Acquire in progress
	acquires  map[demux.OpID]string   // the keys of the acquires that the core has not completed
	decisions []decision              // results that the core has produced and no caller has returned
	released  map[uint64]demux.Effect // by token, how the core has completed the latest release
	releases  map[demux.OpID]uint64   // the tokens of the releases that the core has not completed
}

type connState struct{ opened, writing bool }

// A decision is the result of an acquire.
type decision struct {
	key     string
	outcome trace.Outcome
	token   uint64
	lease   time.Duration
}

func (d decision) String() string {
	return fmt.Sprintf("acquire of %q: %v, token %d, lease %v", d.key, d.outcome, d.token, d.lease)
}

func newMonitor(env *guest.Env) *monitor {
	m := &monitor{
		env:      env,
		conns:    map[demux.Generation]*connState{},
		writes:   map[string]int{},
		acquires: map[demux.OpID]string{},
		released: map[uint64]demux.Effect{},
		releases: map[demux.OpID]uint64{},
	}
	m.alarm = time.AfterFunc(0, func() {
		if now := time.Now(); !m.due.IsZero() && !now.Before(m.due) {
			m.alarmAt = now
		}
	})
	return m
}

// step is the client's step hook.
func (m *monitor) step(core *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect) {
	m.checkTime(now, core.Deadline())
	if problem := m.checkInput(in); problem != "" {
		fail(m.env, adapter.PropertyIOLoop, problem, in)
	}
	for i := range effects {
		m.noteEffect(&effects[i])
	}
}

// checkTime checks that the loop has not slept through the core's deadline, and sets the alarm for the next.
func (m *monitor) checkTime(now, next demux.Time) {
	// The loop may have been preempted until this instant, or a goroutine that held its mutex.
	excused := time.Now().Equal(m.env.Resumed())
	if late := time.Since(m.alarmAt); !m.alarmAt.IsZero() && late > 0 && !excused {
		fail(m.env, adapter.PropertyIOLoop, "the core gets a tick late", late)
	}
	m.alarmAt, m.due = time.Time{}, time.Time{}

	if next == demux.Never {
		m.alarm.Stop()
	} else {
		m.due = time.Now().Add(time.Duration(next - now))
		m.alarm.Reset(time.Until(m.due))
	}
}

// checkInput records an input, and returns how it breaks the contract of [demux.Core], or "".
func (m *monitor) checkInput(in *demux.Input) string {
	switch c := m.conns[in.Gen]; {
	case in.Kind == demux.InputAcquire:
		m.acquires[in.Op] = in.Key
	case in.Kind == demux.InputRelease:
		m.releases[in.Op] = in.Token
	case in.Gen == 0:
	case c == nil:
		return "the core gets an input for a connection that has ended"
	case in.Kind == demux.InputOpened && c.opened:
		return "a connection opens twice"
	case in.Kind == demux.InputOpened:
		c.opened = true
	case in.Kind == demux.InputReceived && !c.opened:
		return "the core gets bytes before their connection opens"
	case in.Kind == demux.InputWrote && !c.writing:
		return "a write ends that the core did not ask for"
	case in.Kind == demux.InputWrote:
		c.writing = false
	case in.Kind == demux.InputClosed && c.writing:
		return "a connection ends without the result of its write"
	case in.Kind == demux.InputClosed:
		delete(m.conns, in.Gen)
	}
	return ""
}

func (m *monitor) noteEffect(e *demux.Effect) {
	switch e.Kind {
	case demux.EffectDial:
		m.conns[e.Gen] = &connState{}
	case demux.EffectWrite:
		m.conns[e.Gen].writing = true
		m.writes[string(e.Data)]++
	case demux.EffectComplete:
		if key, ok := m.acquires[e.Op]; ok && e.Outcome != demux.NotSent {
			lease := time.Duration(e.Lease) * time.Millisecond
			m.decisions = append(m.decisions, decision{key, trace.Outcome(e.Outcome), e.Token, lease})
		}
		if token, ok := m.releases[e.Op]; ok {
			m.released[token] = *e
		}
		delete(m.acquires, e.Op)
		delete(m.releases, e.Op)
	}
}

// writing checks that the core asked for a write that has reached the transport.
func (m *monitor) writing(data []byte) {
	if m.writes[string(data)] == 0 {
		fail(m.env, adapter.PropertyIOLoop, "the transport gets a write that the core did not ask for")
	}
	m.writes[string(data)]--
}

func (m *monitor) acquireCalled() { m.callers++ }

// acquireReturned checks that callers get exactly the results of the core. Only NotSent can arise outside the core.
func (m *monitor) acquireReturned(d decision) {
	if i := slices.Index(m.decisions, d); i >= 0 {
		m.decisions = slices.Delete(m.decisions, i, i+1)
	} else if d.outcome != trace.NotSent {
		fail(m.env, adapter.PropertyReports, "a caller gets a result that the core did not produce", d)
	}

	m.callers--
	if len(m.decisions) > m.callers {
		fail(m.env, adapter.PropertyReports, "a result of the core reaches no caller", m.decisions)
	}
}

// closed checks the state in which Close has returned.
func (m *monitor) closed() {
	if len(m.conns) > 0 || m.streams > 0 {
		fail(m.env, adapter.PropertyCloseLeak, "Close returns before all connections have ended")
	}
}
