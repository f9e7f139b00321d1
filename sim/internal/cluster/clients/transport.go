package clients

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// A client calls the functions in this file during its step, to learn what its transport does.

// reserve implements [adapter.Setup.Reserve] for client c. Given the size of an upcoming write, it returns how many
// bytes the network will accept. It exists for clients that need this count immediately, such as those that call
// send(2).
//
// If every byte is accepted, the sending thread may be preempted long enough for the reply to arrive before the send
// returns. This tests that the client is ready for a reply as soon as it sends the request.
func (cs *Clients) reserve(c int, id trace.ConnID, size int) (accepted int, pause trace.Time) {
	cs.leave() // The client has called back into the simulator, so do not blame it for a panic here.
	accepted = cs.env.Net.Reserve(cs.env.Source, cs.writable(c, id).conn, size)
	if accepted == size && cs.env.WithStream(choice.Schedule).Draws(fault.Preemption) {
		pause = 2 * (cs.p.Net.DelayMax + cs.p.Server.Work.Max)
		v := cs.Begin(trace.FaultInjected, c)
		v.Conn = id
		v.Pause = pause
		cs.env.Inject(fault.Preemption)
		cs.callers.MaybeCancelAtGrant(c, pause)
	}
	cs.enter()
	return accepted, pause
}

// transportFault implements [adapter.Setup.MaybeInject] for client c. It randomly decides whether fault f occurs on the
// given connection and, if so, records it. The adapter is responsible for simulating the fault.
func (cs *Clients) transportFault(c int, f fault.Fault, id trace.ConnID) (injected bool, pause trace.Time) {
	cs.leave() // The client has called back into the simulator, so do not blame it for a panic here.
	transport := cs.env.WithStream(choice.Network)
	if injected = transport.Draws(f); injected {
		if f == fault.BlockedClose {
			pause = closePauses[transport.Choose("conn.close-pause", len(closePauses))]
		}
		v := cs.Begin(trace.FaultInjected, c)
		v.Conn = id
		v.Pause = pause
		cs.env.Inject(f)
	}
	cs.enter()
	return injected, pause
}

// closePauses lists how long the BlockedClose fault can block. The longest is the time that crypto/tls allows for
// writing its closing alert to a peer that has stopped reading.
var closePauses = [...]clock.Time{10 * clock.Millisecond, 300 * clock.Millisecond, clock.Second, 5 * clock.Second}
