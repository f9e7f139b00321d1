package main

import (
	"fmt"
	"slices"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter"
)

// A statsLog works out what Client.Stats must return, from the steps of the core.
type statsLog struct {
	current client.Stats   // Connections omits the connections that have ended but are still closing
	readers int            // calls to Stats in progress
	recent  []client.Stats // the values of current since the oldest of those calls began
}

// step updates l after a step of the core, which left conns connections that have not ended.
func (l *statsLog) step(sizes demux.Sizes, effects []demux.Effect, conns int) {
	s := &l.current
	s.Acquires, s.Releases, s.Held, s.Orphans = sizes.Acquires, sizes.Releases+sizes.Background, sizes.Held, sizes.Lane
	s.Connections = conns

	totals := [demux.Closed + 1]*uint64{
		demux.Granted: &s.Granted, demux.TimedOut: &s.TimedOut, demux.Busy: &s.Busy, demux.Released: &s.Released,
		demux.NotFound: &s.NotFound, demux.NotSent: &s.NotSent, demux.Indeterminate: &s.Indeterminate,
	}
	for i := range effects {
		if e := &effects[i]; e.Kind == demux.EffectDial {
			s.Dials++
		} else if total := totals[e.Outcome]; total != nil && e.Kind == demux.EffectComplete {
			*total++
		}
	}
	if l.readers > 0 {
		l.recent = append(l.recent, *s)
	}
}

// maybeCheckStats occasionally calls checkStats in the background.
func (p *process) maybeCheckStats() {
	if p.oneIn("stats", 16) {
		go p.checkStats()
	}
}

// checkStats calls Stats, and verifies that the result was true at some moment during the call.
func (p *process) checkStats() client.Stats {
	l := &p.monitor.stats
	if l.readers == 0 {
		l.recent = l.recent[:0]
	}
	from := len(l.recent)
	l.recent = append(l.recent, l.current)
	l.readers++
	begun := p.monitor.streamsBegun
	got := p.client.Stats()
	l.readers--

	matches := func(want client.Stats) bool {
		want.Connections = max(want.Connections, got.Connections)
		return got == want
	}
	if !slices.ContainsFunc(l.recent[from:], matches) {
		fail(p.env, adapter.PropertyReports, "Stats returns values that the client never had", got, l.current)
	}
	if least := begun - p.monitor.streamsEnded; got.Connections < least {
		fail(p.env, adapter.PropertyReports, "Stats omits a connection that is dialing, open or closing", got,
			fmt.Sprint("expected at least ", least))
	}
	return got
}
