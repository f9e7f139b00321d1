package env

import (
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/clock"
)

// A pause suspends a process, as garbage collection or a frozen virtual machine would. The process's timers and input
// are deferred until it resumes. At most one process is paused at a time, and the zero value means none is.
type pause struct {
	active bool
	host   network.Host
	until  clock.Time
}

// encode appends the pause state for the model checker.
func (p *pause) encode(e *state.Encoder, now clock.Time) {
	e.Bool(p.active)
	if p.active {
		e.Uint(uint64(p.host), uint64(max(0, p.until-now)))
	}
}

// IsPaused reports whether any process is paused.
func (e *Env) IsPaused() bool { return e.pause.active }

// IsNodePaused reports whether node n is paused.
func (e *Env) IsNodePaused(n int16) bool { return e.isHostPaused(network.Host(n)) }

// IsClientPaused reports whether client c is paused.
func (e *Env) IsClientPaused(c int) bool { return e.isHostPaused(e.ClientHost(c)) }

func (e *Env) isHostPaused(h network.Host) bool { return e.pause.active && e.pause.host == h }

// isSlotPaused reports whether an event queue slot belongs to the paused process. For example, a process owns the slots
// for its timers and its incoming network traffic.
func (e *Env) isSlotPaused(id int) bool {
	use, i := e.useOf(id)
	return use.Host != nil && e.isHostPaused(use.Host(i))
}

// Pause pauses the process on host h for the given time, and records the pause as fault f. It must not be called while
// another process is paused.
func (e *Env) Pause(f fault.Fault, h network.Host, length clock.Time) {
	e.pause = pause{active: true, host: h, until: e.Now() + length}
	e.ArmAt(EndOfPause, 0, e.pause.until, e.pause.until)

	e.beginPauseEvent(trace.ProcessPaused).Pause = length
	e.Inject(f)
}

// EndPause resumes the paused process, if there is one.
func (e *Env) EndPause() {
	if !e.pause.active {
		return
	}

	// A pause ends early if the process crashes or the burst ends, so reschedule any postponed actions to run now.
	for id := range e.Queue.Len() {
		if e.Queue.Armed(id) && e.isSlotPaused(id) {
			if opens, _ := e.Queue.Window(id); opens == e.pause.until {
				e.Queue.Set(id, e.Now(), e.Now())
			}
		}
	}

	e.beginPauseEvent(trace.ProcessResumed)
	e.Emit()
	e.pause = pause{}
	e.Disarm(EndOfPause, 0)
}

// beginPauseEvent starts an event of the given kind for the paused client or node.
func (e *Env) beginPauseEvent(kind trace.Kind) *trace.Event {
	v := e.Begin(kind)
	if client := int(e.pause.host) - e.Params.Nodes; client >= 0 { // Nodes have lower host numbers than clients.
		v.Client = int16(client)
	} else {
		v.Node = int16(e.pause.host)
	}
	return v
}
