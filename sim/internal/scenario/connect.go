package scenario

import (
	"time"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// This file makes connecting slow. A client that gives up sooner must keep raising its timeout until it connects, and
// whatever the other nodes do in between must not undo that progress.

// slowConnect generates the scenario of that name. A client often gets stuck only if it meets the nodes in a particular
// order, so leader changes make it start over from different nodes.
func slowConnect(p *builder) {
	swarm(p)
	p.Nodes = p.oneOf("scenario.slow-connect-nodes", 3, 3, 3, 5)
	p.Server.BrokenNodes = 1
	p.Rates[p.oneOf("scenario.slow-phase", fault.SlowDial, fault.SlowDial, fault.SlowAdmission)] = allowed
	p.Rates[fault.StepDown] = oneIn(2)
	p.alwaysSlow = true

	// A broken node that answers is the likeliest to reset the client's timeout, and is otherwise rare.
	if p.rarely("scenario.detached-only", 2) {
		turnOff(p, fault.BreakLeader.Variants()...)
		p.Rates[fault.DetachedNode] = allowed
	}
}

// hasSlowConnections reports whether a fault can delay dials or challenges for the whole run.
func (p *builder) hasSlowConnections() bool {
	return p.Rates[fault.SlowAdmission] > 0 || p.Rates[fault.SlowDial] > 0
}

// connectTime returns how long a dial and its handshake can take without faults. Ours takes four messages. Another
// client may need two more, for the result of its authentication. Either may wait for two commits.
func (p *builder) connectTime() time.Duration {
	messages := time.Duration(6)
	if p.adapter.Tuned {
		messages = 4
	}
	return messages*p.Net.DelayMax + 2*p.Server.Work.Max
}

// connectLimit returns how long every dial with its handshake may take if the client is to get a lock. The limit is in
// true time, and allows for a fast clock.
//
// Another client promises only its shortest timeout for a dial. It may also give up on a call after that long, and a
// redirect makes the call wait for two dials.
func (p *builder) connectLimit() time.Duration {
	limit := (p.Traits.ShortestTimeout - p.Traits.Slack) / 2
	if p.adapter.Tuned {
		limit = p.options().DialTimeoutMax
	}
	return limit / time.Duration(1_000_000+p.ClientPPM) * 1_000_000
}

// slowConnections draws the delays of the faults SlowAdmission and SlowDial. The latency must be final.
func slowConnections(p *builder) {
	if p.Rates[fault.SlowAdmission] > 0 {
		slowAdmission(p)
	}
	if p.Rates[fault.SlowDial] > 0 {
		slowDial(p)
	}

	firstTimeout := p.Traits.ShortestTimeout
	if p.adapter.Tuned {
		firstTimeout = p.options().DialTimeout
	}
	p.SlowConnect = p.hasSlowConnections() || firstTimeout < p.longestConnect()
}

// slowAdmission chooses how long a node delays its challenge, up to the longest delay that the client claims to
// tolerate (its SlowLeader trait). Either the leader alone is slow, or every node is, as behind a TLS proxy.
func slowAdmission(p *builder) {
	longest := p.Traits.SlowLeader
	if p.slowWorld { // The claim leaves time only for an ordinary network.
		tolerated := p.connectLimit()
		if !p.adapter.Tuned {
			tolerated = max(tolerated, longest)
		}
		longest = min(longest, tolerated-p.connectTime())
	}
	if longest <= 0 {
		turnOff(p, fault.SlowAdmission)
		return
	}
	p.Server.Admission = longest / p.logUniform[time.Duration]("scenario.admission", 1, 8)
	p.Server.SlowFollowers = p.chooseRarely("scenario.slow-followers", 2, choice.ProbOne*2/3) == 1
}

// slowDial chooses which dials are slow, and how slow. A delay that lasts for the whole run takes at most the time that
// the client has left for connecting. One that ends with each fault burst can have any length.
func slowDial(p *builder) {
	d := &p.Server.SlowDial
	oneNode := func() uint8 { return 1 << p.choose("scenario.slow-dial-node", p.Nodes) }
	if p.rarely("scenario.one-slow-node", 6) {
		d.Spared = (1<<p.Nodes - 1) &^ oneNode()
	} else if p.Nodes > 1 && p.rarely("scenario.one-near-node", 3) { // The other nodes are in another region.
		d.Spared = oneNode()
	}

	longest := p.connectLimit() - p.connectTime()
	if p.adapter.Tuned {
		longest = min(longest, p.Traits.SlowLeader)
	}
	longest -= p.Server.Admission

	d.InBursts = longest <= 0 || !p.alwaysSlow && p.rarely("scenario.slow-dial-in-bursts", 2)
	if d.InBursts {
		d.Delay = p.logUniform("scenario.slow-dial-for", 64*ms, 64*time.Second)
	} else {
		d.Delay = longest / p.logUniform[time.Duration]("scenario.slow-dial-part", 1, 8)
	}
}
