package sim

import (
	"fmt"
	"strings"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
)

// conditionsOf returns the value for [trace.Header.Conditions]. An ideal cluster is the one that every scenario starts
// from, and that the shrinker returns to unless the failure needs otherwise.
func conditionsOf(p *config.Params) (list []string) {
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
	add(net.DelayMax > ideal.Net.DelayMax, "messages take up to %s", trace.Span(net.DelayMax))
	add(server.Work.Max > ideal.Server.Work.Max, "commits take up to %s", trace.Span(server.Work.Max))
	add(0 < net.Buffer && net.Buffer < smallBuffer, "a connection buffers %d bytes", net.Buffer)
	add(server.ProposalsMax < ideal.Server.ProposalsMax, "a node is busy at a backlog of %d", server.ProposalsMax)
	add(server.QueueMax < ideal.Server.QueueMax, "a lock's queue holds %d", server.QueueMax)
	return list
}

// smallBuffer is the size below which a connection's buffer is smaller than the network's default.
const smallBuffer = 1 << 16

// ppmText formats parts per million as a percentage.
func ppmText(ppm int64) string {
	number := strings.TrimRight(fmt.Sprintf("%d.%04d", ppm/10_000, ppm%10_000), "0")
	return strings.TrimSuffix(number, ".") + "%"
}
