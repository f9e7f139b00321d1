package sim

import (
	"fmt"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// conditionsOf returns the value for [trace.Header.Conditions]. An ideal cluster is the one that every scenario starts
// from, and that the shrinker returns to unless the failure needs otherwise. The times that s fixes are always listed.
func conditionsOf(p *config.Params, s Spec) (list []string) {
	ideal := scenario.Baseline()
	add := func(departs bool, format string, value any) {
		if departs {
			list = append(list, fmt.Sprintf(format, value))
		}
	}
	net, server := &p.Net, &p.Server

	add(p.ClientPPM > 0, "client clocks drift by up to %s", ppmText(p.ClientPPM))
	add(p.DriftPPM > 0, "node clocks drift by up to %s", ppmText(p.DriftPPM))
	add(p.TimerLag > 0, "client timers fire up to %s late", trace.Span(p.TimerLag))
	add(server.TimerLag > 0, "node timers fire up to %s late", trace.Span(server.TimerLag))
	add(p.Uptime > 0, "clients have run for %d days", int64(p.Uptime/(24*time.Hour)))
	isUsual := time.Millisecond <= net.DelayMax && net.DelayMax <= ideal.Net.DelayMax
	add(!isUsual && s.Latency == "", "messages take up to %s", trace.Span(net.DelayMax))
	add(s.Latency != "", "messages take %s", s.Latency)
	add(s.Lease != "", "callers ask for leases of %s", s.Lease)
	add(s.Hold != "", "callers hold locks for %s", s.Hold)
	add(server.Work.Max > ideal.Server.Work.Max, "commits take up to %s", trace.Span(server.Work.Max))
	add(0 < net.Buffer && net.Buffer < smallBuffer, "a connection buffers %d bytes", net.Buffer)
	add(server.ProposalsMax < ideal.Server.ProposalsMax, "a node is busy at a backlog of %d", server.ProposalsMax)
	add(server.QueueMax < ideal.Server.QueueMax, "a lock's queue holds %d", server.QueueMax)
	return list
}

// slowTimesOf returns report lines about the times that may keep a client from making progress after the faults stop:
// a lasting delay of dials, and each time that can exceed the client's timeout for it.
func slowTimesOf(p *config.Params, a *adapter.Adapter, probes *probe.Counts) (lines []string) {
	if d := p.Server.SlowDial; !d.InBursts && probes.Hits(fault.SlowDial.Probe()) > 0 {
		lines = append(lines, fmt.Sprintf("%v delays a dial by %s, also between fault bursts",
			fault.SlowDial, trace.Span(d.Delay)))
	}

	compare := func(what string, messages time.Duration, name string, timeout time.Duration) {
		takes := messages*p.Net.DelayMax + p.Server.Work.Max
		measured := takes + takes/1000*time.Duration(p.ClientPPM)/1000
		if measured < timeout {
			return
		}
		text := trace.Span(takes)
		if takes < timeout {
			text += " (" + trace.Span(measured) + " on a fast clock)"
		}
		lines = append(lines, fmt.Sprintf("with a latency of %s, %s can take %s, but %s is %s",
			trace.Span(p.Net.DelayMax), what, text, name, trace.Span(timeout)))
	}
	if !a.Tuned {
		compare("a dial with its handshake", 4, "the client's shortest timeout", p.Traits.ShortestTimeout)
		return lines
	}
	o, _ := p.Tuning.(*demux.Options).WithDefaults() // The error says only that there are no addresses.
	compare("a dial with its handshake", 4, "DialTimeoutMax", o.DialTimeoutMax)
	compare("a reply", 2, "Grace + ReplyStall", o.Grace+o.ReplyStall)
	return lines
}

// smallBuffer is the size below which a connection's buffer is smaller than the network's default.
const smallBuffer = 1 << 16

// ppmText formats parts per million as a percentage.
func ppmText(ppm int64) string {
	number := strings.TrimRight(fmt.Sprintf("%d.%04d", ppm/10_000, ppm%10_000), "0")
	return strings.TrimSuffix(number, ".") + "%"
}
