package cluster

import (
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// pause stops one process for a while, as a garbage collector or a suspended machine does: none of its slots runs, and
// what is sent to it waits. At most one process is paused at a time.
type pause struct {
	*env
	net     *network.Net
	servers *servers
	host    int16 // the network host that is paused, or -1
	until   clock.Time
}

func (p *pause) node(n int16) bool { return p.host == n }

func (p *pause) client(c int) bool { return p.host == int16(p.clientHost(c)) }

// begin pauses a process. No other must be paused.
func (p *pause) begin(h network.Host) {
	in := p.p.Nemesis.Pause
	length := in.Min + (in.Max-in.Min)*clock.Time(p.choose(choice.Clocks, "nemesis.pause-length", 8))/7
	p.host, p.until = int16(h), p.queue.Now()+length
	p.queue.Set(p.slot[endOfPause], p.until, p.until)
	p.beginEvent(trace.ProcessPaused).Pause = length
	p.emit()
}

// end resumes the paused process, with the beliefs that it had. What waited for it is due now.
func (p *pause) end() {
	if p.host < 0 {
		return
	}
	for id := range p.queue.Len() {
		// What was postponed is due now, also if the pause ends early.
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

// postpone arms a slot for the end of the pause, if it belongs to the paused process.
func (p *pause) postpone(id int) bool {
	if p.host < 0 || p.queue.Now() >= p.until || p.hostOf(id) != p.host {
		return false
	}
	p.queue.Set(id, p.until, p.until)
	return true
}

// hostOf is the host whose process runs in a slot, or -1.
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
	case serviceTimer:
		return p.servers.service.Leader
	}
	return -1
}
