package cluster

import (
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
)

// pause suspends one process at a time, as garbage collection or a frozen virtual machine would. The timers and input
// of the process wait until it resumes.
type pause struct {
	component `state:"own"`
	net       *network.Net `state:"own"`
	servers   *servers     `state:"own"`
	host      int16        // the network host that is paused, or -1
	until     clock.Time
}

func (p *pause) node(n int16) bool { return p.host == n }

func (p *pause) client(c int) bool { return p.host == int16(p.clientHost(c)) }

// begin pauses the process on host h. No other pause may be in effect.
func (p *pause) begin(h network.Host) {
	in := p.p.Nemesis.Pause
	length := in.Min + (in.Max-in.Min)*clock.Time(p.choose("nemesis.pause-length", 8))/7
	p.host = int16(h)
	p.until = p.queue.Now() + length
	p.queue.Set(p.slot[endOfPause], p.until, p.until)

	p.beginEvent(trace.ProcessPaused).Pause = length
	p.emit()
}

// end resumes the paused process, if there is one.
func (p *pause) end() {
	if p.host < 0 {
		return
	}

	for id := range p.queue.Len() {
		// Postponed slots become due now, even if the pause ends early.
		if p.queue.Armed(id) && p.hostOf(id) == p.host {
			if opens, _ := p.queue.Window(id); opens == p.until {
				p.queue.Set(id, p.queue.Now(), p.queue.Now())
			}
		}
	}

	p.beginEvent(trace.ProcessResumed)
	p.emit()
	p.host = -1
	p.queue.Clear(p.slot[endOfPause])
}

func (p *pause) beginEvent(kind trace.Kind) *trace.Event {
	e := p.env.begin(kind)
	if n := int(p.host) - p.p.Nodes; n >= 0 {
		e.Client = int16(n)
	} else {
		e.Node = p.host
	}
	return e
}

// postpone moves a slot of the paused process to the end of the pause, and reports whether it did.
func (p *pause) postpone(id int) bool {
	if p.host < 0 || p.queue.Now() >= p.until || p.hostOf(id) != p.host {
		return false
	}
	p.queue.Set(id, p.until, p.until)
	return true
}

// hostOf returns the host that a slot belongs to, or -1.
func (p *pause) hostOf(id int) int16 {
	switch kind, i := p.slot.kindOf(id); kind {
	case networkSlot:
		return int16(p.net.HostOf(id))
	case clientTimer, refusedDial:
		return int16(p.clientHost(i))
	case callerTurn:
		return int16(p.clientHost(i / p.p.Callers))
	case nodeWork:
		return int16(i)
	case lateChallenge, heldReply:
		return p.servers.server.Sessions[i].Node
	case leaderTimer:
		return p.servers.server.Leader
	}
	return -1
}
