package scenario

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire04"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/spec"
)

// fit adjusts the drawn parameters to the client under test.
func fit(p *builder) {
	a := p.adapter
	p.Tuning = &p.Core
	p.OwnerBase = p.Core.OwnerBase + p.Core.First
	p.Traits = a.Traits(p.Tuning).WithDefaults()
	if a.Core && p.given.Checks.Invariants()&rule.OfPolicy != 0 { // To save time, check the policy only if selected.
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
	if p.openLoop {
		paceArrivals(p)
	}
	if p.Traits.Wire == trace.Wire04 {
		fitWire04(p)
	}
	if !a.Tuned {
		// A third-party client may stay connected to every address, keep a pool, or dial for each call.
		limitIdleTime(p)
		p.Aliases = false
		p.Net.Conns += p.Clients * 2 * (p.Nodes + p.Callers)
	}
	p.Net.Conns += p.Clients * (p.options().MaxClosing + 1)

	if !p.IsScope() {
		p.Entropy = uint64(p.choose("scenario.entropy", 1<<16))
		isHindered := hasFaults(p) || p.slowWorld || p.dialsPerTrip > 0
		mayRecover := isHindered && !p.FirstCall && !p.isOutage() &&
			p.Rates[fault.WrongSecret] == 0 && p.Rates[p.breaks] == 0
		// The recovery phase checks that every client still works at the end of the run. Without it, we could miss a
		// stuck client in these cases:
		//
		//   - Connecting is slow. No other check catches a client that redials forever.
		//   - The leader is broken. A short run often ends before the client uses up the retries that the contract
		//     allows.
		mayGetStuck := p.hasSlowConnections() || p.Rates[fault.BreakLeader] > 0 && !a.Tuned
		// Runs without a recovery phase close each client as soon as its callers finish, possibly during a fault burst.
		p.Recovery = mayRecover && (p.chooseRarely("scenario.recovery", 2, 3*choice.ProbOne/4) == 1 || mayGetStuck)

		// Sometimes delay Close. The checker waits a long time before it reports a client as stalled, so closing the
		// client promptly could hide a stall.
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
	if !p.IsScope() {
		slowConnections(p)
		completeNetwork(p)
	}

	// Allow for up to three sequential calls per round plus Close, on a client clock running at about half speed.
	p.QuiescentIn += 8 * p.Overrun()
	if p.Rates[fault.Deadline] > 0 {
		// A client need not cap its wait at the deadline, so the server may keep waiting after the caller gives up.
		p.QuiescentIn += time.Duration(p.Workload.WaitWithDeadline) * ms
	}
	p.StepsMax = 200_000 + 1000*int64(p.Ops+p.Clients*(p.Crowd+p.FreezeCalls))
	if a.Cost > 1 && p.given.Ops == 0 && !p.isOutage() {
		// An operation usually takes about six steps, but can take a thousand if the client redials in a tight loop.
		p.LastCallStep = 2048 + 16*int64(p.Ops)
	}
}

// Limits on Params.Crowd, the number of concurrent calls each client receives during the recovery phase.
const (
	crowdMin    = 3    // minimum, even for a client that declares no capacity and may refuse the extra calls
	crowdMean   = 16   // target average per run; larger crowds are made proportionally rarer
	crowdSquare = 4096 // target average of the squared size, because checking time is quadratic
	crowdMax    = 1024 // maximum, because filling a larger capacity would take too long

	// othersCrowdMax limits the number of concurrent calls for third-party clients. Such a client may need a thread and
	// a connection per call, and the simulator supports only a few hundred of each. In addition, on wire 0.4 the
	// simulator tells calls apart by their lease, which is only one byte.
	othersCrowdMax = 128
)

// fitRecovery configures the recovery phase, which checks that the clients still work after the faults stop. It adds
// one key per client and chooses the number of concurrent calls. Some runs make as many calls as the client can handle,
// because a leaked request slot is noticed only when every slot is needed.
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

	// The leader may freeze before the client's first heartbeat, or after several.
	if hasFaults(p) && p.Nodes >= 3 && p.Rates[fault.SilentNode] > 0 && p.rarely("scenario.freeze", 2) {
		p.FreezeIn = p.logUniform("scenario.freeze-in", 250*ms, 32*time.Second)
		p.FreezeCalls = 1
		if p.rarely("scenario.freeze-open-loop", 6) {
			p.FreezeCalls = min(openLoopCallers, cmp.Or(p.given.Callers, openLoopCallers))
		}
	}

	if !p.adapter.Tuned {
		fitLatencyToBounds(p)
		p.Net.Conns += p.Clients * max(p.Crowd, p.FreezeCalls) // The client may dial once per call.
	}
}

// outlastTimeouts makes callers wait long enough to show whether the client detects a frozen node. It raises the wait
// to twice the time allowed for detection, but not beyond the maximum the wire format can express.
func outlastTimeouts(p *builder) {
	w := &p.Workload
	wait := max(time.Duration(w.WaitsMax)*ms, 2*p.Traits.FrozenLimit())
	w.WaitsMax = uint32(min(wait, p.Traits.Wire.MaxWait()) / ms)
	w.WaitsMin = w.WaitsMax
	p.QuiescentIn = max(p.QuiescentIn, 12*wait)
}

// paceArrivals draws the time between the acquires of an open-loop workload. At the slowest pace, acquires keep
// arriving during an outage for one timeout longer than the contract lets a call wait on a frozen node. At the fastest,
// they pile up within a few round trips.
func paceArrivals(p *builder) {
	slowest := (p.Traits.FrozenLimit() + p.Traits.LongestTimeout) / time.Duration(p.Callers)
	speedup := p.oneOf[time.Duration]("scenario.arrivals", 1, 1, 4, 16, 64, 256)
	if p.patient { // A faster pace would use up the callers before the client must have noticed the frozen node.
		speedup = 1
	}
	p.Workload.ArrivalGap = slowest / speedup
}

// fitProcess adapts the run to a client in a child process, where every restart and dial is expensive.
func fitProcess(p *builder) {
	p.Names = config.LoopbackNames
	p.Aliases = false
	if keyName := p.keyName; !p.exactKeys {
		p.keyName = func(i int) string { return strings.Map(printable, keyName(i)) }
	}

	// Lengthen short runs, which would otherwise be dominated by process startup.
	if p.given.Ops == 0 && !p.long && !p.FirstCall {
		p.Ops *= 4
		p.Nemesis.CalmMax *= 4
	}

	// Keep fault bursts short, because the client may redial in a tight loop while a node keeps rejecting it.
	if !p.patient {
		limitBurst(p, 12*time.Second)
	}
	p.setLatency(p.Net.DelayMin, max(p.Net.DelayMax, 10*ms))
}

// wire04CallersMax limits the callers on wire 0.4, where each acquire uses a unique lease, which must fit in a byte.
const wire04CallersMax = 128

// CheckSizes returns an error if s asks for more callers or other nodes than the client can be run with.
func CheckSizes(s spec.Spec, a *adapter.Adapter) error {
	if s.Callers == 0 && s.Nodes == 0 || a.Traits(&demux.Options{}).Wire != trace.Wire04 {
		return nil
	}
	if s.Callers > wire04CallersMax {
		return fmt.Errorf("wire 0.4 can be run with at most %d callers, not %d", wire04CallersMax, s.Callers)
	}
	return wire04.CheckCluster(cmp.Or(s.Nodes, 1), "")
}

// fitWire04 keeps a run within what wire 0.4 can express.
func fitWire04(p *builder) {
	limitWork(p)
	p.Callers = min(p.Callers, wire04CallersMax)
	p.Workload.WaitWithDeadline = min(p.Workload.WaitWithDeadline, uint32(trace.Wire04.MaxWait()/ms))
	p.Nodes = cmp.Or(p.given.Nodes, p.Nodes|1)
	p.Names = config.LoopbackNames
	p.Aliases = false
}

// printable maps r to a printable ASCII character other than the space.
func printable(r rune) rune {
	if r <= ' ' || r > '~' {
		return 'A' + r%26
	}
	return r
}

// limitWork caps the randomly drawn sizes for a slow client.
func limitWork(p *builder) {
	p.Clients = cmp.Or(p.given.Clients, min(p.Clients, 2))
	if !p.crowded {
		p.Callers = cmp.Or(p.given.Callers, min(p.Callers, 32))
	}
	if !p.isOutage() { // An outage ends after a fixed time.
		p.Ops = cmp.Or(p.given.Ops, min(p.Ops, 4096))
	}
	limitIdleTime(p)
}

// limitIdleTime shortens the run's waits and fault bursts. Some clients keep redialing or polling while they wait,
// which makes long waits slow to simulate.
func limitIdleTime(p *builder) {
	// A minimum latency ensures that time advances even if the client redials in a tight loop.
	p.setLatency(max(p.Net.DelayMin, ms), p.Net.DelayMax)
	if p.patient {
		return
	}

	const limit = 20 * time.Second
	limitWaits(p, limit)
	// Do not shorten the fault bursts when our client uses its default options, or its longest timeouts would never
	// fire. Long bursts are cheap to simulate in this case, because the client soon backs off for seconds at a time.
	if !p.defaultOptions {
		limitBurst(p, limit)
	}
	p.Nemesis.Every.Max = min(p.Nemesis.Every.Max, limit/8)
	p.QuiescentIn = usualQuiescentIn
}

// limitWaits caps the callers' waits and leases, and how long they hold their locks.
func limitWaits(p *builder, limit time.Duration) {
	w := &p.Workload
	for _, millis := range []*uint32{&w.WaitsMax, &w.LeaseMin, &w.LeaseMax} {
		*millis = min(*millis, uint32(limit/ms))
	}
	w.Hold.Max = min(w.Hold.Max, limit/4)
}
