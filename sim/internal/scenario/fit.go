package scenario

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
)

// fit adjusts the drawn parameters to the client under test.
func fit(p *builder) {
	a := p.adapter
	p.Tuning = &p.Core
	p.OwnerBase = p.Core.OwnerBase + p.Core.First
	p.Traits = a.Traits(p.Tuning).WithDefaults()
	if a.Core && p.given.Checks.Invariants()&rule.OfPolicy != 0 { // Checking it in vain would only cost time.
		p.Policy = new(p.options())
	}
	dropUnsupportedFaults(p, a)
	p.Server.Regrant = p.Server.Regrant || p.Traits.Regrant
	if p.patient {
		outlastTimeouts(p)
	}
	if p.isSlow() {
		limitWork(p)
	}
	if p.Traits.Sockets {
		fitProcess(p)
	}
	if p.Traits.Wire == trace.Wire04 {
		fitWire04(p)
	}
	if !a.Tuned {
		// Another client may stay connected to every address, keep a pool, or dial for each call.
		limitIdleTime(p)
		p.Aliases = false
		p.Net.Conns += p.Clients * 2 * (p.Nodes + p.Callers)
	}
	p.Net.Conns += p.Clients * (p.options().MaxClosing + 1)

	if !p.IsScope() {
		p.Entropy = uint64(p.choose("scenario.entropy", 1<<16))
		mayRecover := hasFaults(p) && !p.FirstCall && !p.isOutage() &&
			p.Rates[fault.WrongSecret] == 0 && p.Rates[p.breaks] == 0
		// No other check notices a client that keeps dialing a slow leader and never gets in. And the contract allows
		// so many tries at broken nodes that the calls of a short run are often used up first.
		mayGetStuck := p.Rates[fault.SlowAdmission] > 0 || p.Rates[fault.BreakLeader] > 0 && !a.Tuned
		// The other runs close each client as soon as its callers are done, which may be in the middle of a burst.
		p.Recovery = mayRecover && (p.chooseRarely("scenario.recovery", 2, 3*choice.ProbOne/4) == 1 || mayGetStuck)

		// The bounds of the contract are generous, so a client that does nothing shows only if it lives that long.
		if !p.isOutage() && p.rarely("scenario.late-close", 4) {
			p.Workload.CloseIn = window(2*p.Overrun(), 2*p.Overrun())
			p.QuiescentIn += p.Workload.CloseIn.Max
		}
	}
	for i := range p.keys {
		p.Keys = append(p.Keys, p.keyName(i))
	}
	if p.Recovery {
		fitRecovery(p)
	}
	p.Net.Conns = min(p.Net.Conns, network.MaxConns)

	// A round has up to three calls in sequence, Close follows, and the client's clock may run at about half speed.
	p.QuiescentIn += 8 * p.Overrun()
	if p.Rates[fault.Deadline] > 0 {
		// A client need not shorten a wait to its deadline, and the server may go on waiting after the caller has left.
		p.QuiescentIn += time.Duration(p.Workload.WaitWithDeadline) * ms
	}
	p.StepsMax = 200_000 + 1000*int64(p.Ops+p.Clients*p.Crowd)
	if a.Cost > 1 && p.given.Ops == 0 && !p.isOutage() {
		// An operation takes about six steps. A client that redials without a pause can take a thousand.
		p.LastCallStep = 2048 + 16*int64(p.Ops)
	}
}

// The sizes of the crowd in a recovery phase.
const (
	crowdMin    = 3    // Even a client that declares no capacity gets several calls at once, if only to refuse them.
	crowdMean   = 16   // A larger crowd is so rare that it adds this many calls to the average run.
	crowdSquare = 4096 // The time of the checks grows with the square of a crowd, so that has a mean too.
	crowdMax    = 1024 // A client with more capacity is not filled, because that would take too long.

	// othersCrowdMax is for any other client, which may need a thread and a connection for each call. The simulator
	// allows a few hundred of those. On wire 0.4, each call also needs a lease of its own that fits in a byte.
	othersCrowdMax = 128
)

// fitRecovery adds what the recovery phase needs: a key for each client, and a crowd that fills the client's capacity.
// Only the call that takes the last place shows whether the faults have made the client lose one.
func fitRecovery(p *builder) {
	for c := range p.Clients {
		p.Keys = append(p.Keys, "spare"+strconv.Itoa(c))
	}

	p.Crowd = max(crowdMin, min(p.Traits.Capacity, crowdMax))
	if !p.adapter.Tuned {
		p.Crowd = min(p.Crowd, othersCrowdMax)
	}
	if !p.rarely("scenario.full-recovery", uint16(max(1, p.Crowd/crowdMean, p.Crowd*p.Crowd/crowdSquare))) {
		p.Crowd = crowdMin
	}
	p.Crowd = min(p.Crowd, cmp.Or(p.given.Callers, p.Crowd))

	if !p.adapter.Tuned {
		// The timeouts of another client are not drawn to suit the network, so the network has to suit them. A dial
		// with its handshake takes up to five messages.
		p.Net.DelayMax = min(p.Net.DelayMax, max(ms, p.Traits.ShortestTimeout/32))
		p.Net.DelayMin = min(p.Net.DelayMin, p.Net.DelayMax)
		p.Net.Conns += p.Clients * p.Crowd // It may dial for each call.
	}
}

// outlastTimeouts makes the waits of patient callers twice as long as the client may stay at a frozen node, if they are
// shorter than that. The wire limits them.
func outlastTimeouts(p *builder) {
	w := &p.Workload
	wait := max(time.Duration(w.WaitsMax)*ms, 2*p.Traits.FrozenLimit())
	longest := millisMax * ms
	if p.Traits.Wire == trace.Wire04 {
		longest = math.MaxUint8 * time.Second
	}
	w.WaitsMax = uint32(min(wait, longest) / ms)
	w.WaitsMin = w.WaitsMax
	p.QuiescentIn = max(p.QuiescentIn, 12*wait)
}

// fitProcess suits a client that is a real process, for which every start and every dial is expensive.
func fitProcess(p *builder) {
	p.Names = cluster.LoopbackNames
	p.Aliases = false
	if keyName := p.keyName; !p.exactKeys {
		p.keyName = func(i int) string { return strings.Map(printable, keyName(i)) }
	}

	// Otherwise starting the processes would take most of the time of a short run.
	if p.given.Ops == 0 && !p.long && !p.FirstCall {
		p.Ops *= 4
		p.Nemesis.CalmMax *= 4
	}

	// Such a client may redial without a pause for as long as a node rejects it.
	if !p.patient {
		limitBurst(p, 12*time.Second)
	}
	p.Net.DelayMax = max(p.Net.DelayMax, 10*ms)
}

// fitWire04 keeps a run within what wire 0.4 can express.
func fitWire04(p *builder) {
	limitWork(p)
	p.Callers = min(p.Callers, 128) // each acquire has a lease of its own, which must fit in a byte
	p.Workload.WaitWithDeadline = min(p.Workload.WaitWithDeadline, math.MaxUint8*1000)
	p.Nodes = cmp.Or(p.given.Nodes, p.Nodes|1)
	p.Names = cluster.LoopbackNames
	p.Aliases = false
}

// printable maps r to a printable ASCII character other than the space.
func printable(r rune) rune {
	if r <= ' ' || r > '~' {
		return 'A' + r%26
	}
	return r
}

// limitWork bounds the sizes that were drawn for a slow client.
func limitWork(p *builder) {
	p.Clients = cmp.Or(p.given.Clients, min(p.Clients, 2))
	if !p.crowded {
		p.Callers = cmp.Or(p.given.Callers, min(p.Callers, 32))
	}
	p.Ops = cmp.Or(p.given.Ops, min(p.Ops, 4096))
	limitIdleTime(p)
}

// limitIdleTime suits a client for which virtual time is not free, because it redials or polls on timers of its own.
func limitIdleTime(p *builder) {
	// With some latency, time passes even if the client redials without a pause.
	p.Net.DelayMin = max(p.Net.DelayMin, ms)
	if p.patient {
		return
	}

	const limit = 20 * time.Second
	w := &p.Workload
	for _, millis := range []*uint32{&w.WaitsMax, &w.LeaseMin, &w.LeaseMax} {
		*millis = min(*millis, uint32(limit/ms))
	}
	w.Hold.Max = min(w.Hold.Max, limit/4)
	// Some default timeouts of this module's client are longer than the limit. It can afford bursts that reach them,
	// because its back-off soon grows to seconds.
	if !p.shipped {
		limitBurst(p, limit)
	}
	p.Nemesis.Every.Max = min(p.Nemesis.Every.Max, limit/8)
	p.QuiescentIn = usualQuiescentIn
}
