package sim

import (
	"ticketing/client/demux"
	"ticketing/network"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// counts says how often each thing happened in the worlds of a Runner.
type counts struct {
	core demux.Counts
	net  network.Counts
	meet cluster.Meetings
}

func (c *counts) add(w *cluster.Cluster) {
	for i, n := range w.Net().Counts() {
		c.net[i] += n
	}
	for i, n := range w.Meetings() {
		c.meet[i] += n
	}
	for i := range w.Params().Clients {
		if core, ok := reference.ClientOf(w.Core(i)).(interface{ Counts() *demux.Counts }); ok {
			for k, n := range core.Counts() {
				c.core[k] += n
			}
		}
	}
}

// TakeProbes returns how often each thing happened since the last call. Things that never happened are in it as well.
func (r *Runner) TakeProbes() map[string]uint64 {
	all := r.faults.take()
	for i, name := range demux.CountNames {
		all[name] = r.counts.core[i]
	}
	for i, n := range r.counts.net {
		all[network.Count(i).String()] = n
	}
	for i, n := range r.counts.meet {
		all[cluster.Meeting(i).String()] = n
	}
	for i, n := range r.extremes.counts {
		all[extremes[i].name] = n
	}
	r.counts, r.extremes.counts = counts{}, [numExtremes]uint64{}
	return all
}
