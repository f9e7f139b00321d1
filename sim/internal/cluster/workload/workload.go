// Package workload simulates the application code that uses the clients. It owns the callers, and decides when each
// one acquires, holds, releases, cancels and closes. It uses packages config, env and clients, and package servers for
// the recovery phase and to aim cancellations.
//
// Start with Workload.act in workload.go, which runs a caller's turn, and with the states in caller.go. Each thing that
// a caller does has a file: round.go, acquire.go, release.go, cancel.go and close.go. All calls pass through call.go.
// How often callers do these things, and after what delays, is drawn by package scenario into config.WorkloadParams.
//
// # Terminology
//
//   - A turn is a step in which a caller acts.
//   - A caller's round consists of an acquire and the releases of the resulting grant. Each of these calls is a part of
//     the round. A call is open (pending) until it returns. If two releases overlap, the later one joins the earlier
//     one.
//   - Most runs end with a recovery phase, in which every client must acquire a free lock and then serve ordinary calls
//     (recovery.go).
//   - In an idle period, all callers stop long enough for the clients to be checked for leaks (idle.go).
//   - A tag is the key and lease that identify an acquire's request, if the client cannot report which call it belongs
//     to (tag.go).
//
// Callers never request a key set (several locks in one wire 0.4 request).
package workload

import (
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/servers"
)

// A Workload drives the callers of all clients. Its methods identify a client by its index c, and a caller by its index
// k within the client or by a pointer v.
type Workload struct {
	env     env.Handle       `state:"own"`
	p       *config.Params   `state:"own"`
	clients *clients.Clients `state:"own"`
	servers *servers.Servers `state:"own"`
	onGrant func()           `state:"own"`

	all       []caller
	perClient int                   `state:"config"` // see Params.AllCallers
	working   [trace.MaxClients]int // unfinished callers per client; not maintained once the client is closed
	retired   []tag                 // tags of recently returned acquires whose requests may still be written

	// nextArrival is the earliest time for each client's next unscheduled open-loop acquire; see scheduleRound.
	nextArrival [trace.MaxClients]clock.Time `state:"unexplored: no scope is open-loop"`

	idle     idleState `state:"unexplored: only guests have idle periods"`
	recovery recovery  `state:"unexplored: no scope has a recovery phase"`
}

// Init connects w to the rest of the cluster, and registers the callers' turns. The workload calls onGrant whenever a
// caller acquires a lock, except during an idle period.
func (w *Workload) Init(e env.Handle, cs *clients.Clients, s *servers.Servers, onGrant func()) {
	w.env, w.p, w.clients, w.servers, w.onGrant = e, &e.Params, cs, s, onGrant

	e.Register(env.CallerTurn, env.SlotUse{
		Count: func(p *config.Params) int { return p.Clients * p.AllCallers() },
		Fire:  func(i int) { w.act(&w.all[i]) },
		Host:  func(i int) network.Host { return e.ClientHost(w.all[i].client) },
	})
}

// Reset prepares the callers for a new run.
func (w *Workload) Reset() {
	w.retired = w.retired[:0]
	clear(w.nextArrival[:])
	w.idle = idleState{}
	w.recovery = recovery{}
	w.perClient = w.p.AllCallers()
	w.all = state.Resize(w.all, w.p.Clients*w.perClient)
	for i := range w.all {
		w.all[i] = caller{client: i / w.perClient, index: i % w.perClient, state: finished, left: int16(w.p.Rounds)}
	}
}

// Start schedules the first turn of every caller, except the extra callers reserved for the recovery phase.
func (w *Workload) Start() {
	for c := range w.p.Clients {
		w.working[c] = w.p.Callers
		for k := range w.p.Callers {
			w.scheduleRound(w.of(c, k), w.p.Workload.Think)
		}
	}
}

// act runs v's turn.
func (w *Workload) act(v *caller) {
	// During an idle period, callers finish their current rounds but do not start new ones or close their clients.
	if v.state == thinking || v.state == closing {
		if postponed := w.postponeForIdle(v); postponed {
			return
		}
	}

	switch v.state {
	case thinking:
		w.maybeCancelLate(v)
		w.startRound(v)
	case acquiring:
		w.interruptAcquire(v)
	case holding:
		w.maybeCancelLate(v)
		w.endHold(v)
	case releasing:
		w.joinOrCancel(v)
	case recovering:
		w.callInRecovery(v)
	case closing:
		w.CloseClient(v.client, fault.None)
	case closingAgain:
		w.closeAgain(v)
	case acquiringLate:
		w.acquire(v)
	}
}

// of returns client c's k'th caller.
func (w *Workload) of(c, k int) *caller { return &w.all[c*w.perClient+k] }

// findCaller returns client c's first caller that satisfies match, or nil.
func (w *Workload) findCaller(c int, match func(*caller) bool) *caller {
	for k := range w.perClient {
		if v := w.of(c, k); match(v) {
			return v
		}
	}
	return nil
}

// slotOf returns the index of the env.CallerTurn slot for v's next turn.
func (w *Workload) slotOf(v *caller) int { return v.client*w.perClient + v.index }

// schedule schedules v's next turn after a delay, replacing any turn already scheduled.
func (w *Workload) schedule(v *caller, delay config.Window) {
	w.env.Arm(env.CallerTurn, w.slotOf(v), delay)
}

// unschedule cancels v's next turn.
func (w *Workload) unschedule(v *caller) { w.env.Disarm(env.CallerTurn, w.slotOf(v)) }
