package client

import "ticketing/client/demux"

// Stats is a snapshot of a client's gauges and counters.
type Stats struct {
	Acquires    int // pending acquires, including unanswered ones whose calls have returned
	Releases    int // release calls that are waiting, plus releases for which no call is waiting any more
	Held        int // unreleased grants that the client tracks; see Options.MaxHeld
	Orphans     int // unclaimed grants the client is releasing on its own, as after a cancellation
	Connections int // connections that are dialing, open or closing

	// The remaining fields are totals since the client was created. They do not include calls made after shutdown
	// completed, or calls to Acquire with a context that was already done.
	Dials         uint64 // connection attempts
	Granted       uint64 // acquires that were granted
	TimedOut      uint64 // acquires whose wait expired while the lock was held
	Busy          uint64 // acquires that the service rejected as busy
	Released      uint64 // release calls that freed a lock before they returned
	NotFound      uint64 // release calls for a grant that had already ended
	NotSent       uint64 // requests that failed before any byte was sent
	Indeterminate uint64 // calls that got no reply to a request that may have been sent, or may still be
}

// Stats returns a consistent snapshot of the client's statistics. After Close, it returns the final values. For a nil
// or zero Client, it returns the zero Stats.
func (c *Client) Stats() Stats {
	if c.check() != nil {
		return Stats{}
	}

	snapshot := make(chan Stats, 1)
	if c.loop.post(event{kind: statsRequested, stats: snapshot}) {
		return <-snapshot
	}
	<-c.loop.done
	return c.loop.snapshot()
}

func (l *loop) snapshot() Stats {
	sizes := l.core.Sizes()
	total := &l.outcomes
	return Stats{
		Acquires:      sizes.Acquires,
		Releases:      sizes.Releases + sizes.Background,
		Held:          sizes.Held,
		Orphans:       sizes.Lane,
		Connections:   len(l.conns),
		Dials:         l.dials,
		Granted:       total[demux.Granted],
		TimedOut:      total[demux.TimedOut],
		Busy:          total[demux.Busy],
		Released:      total[demux.Released],
		NotFound:      total[demux.NotFound],
		NotSent:       total[demux.NotSent],
		Indeterminate: total[demux.Indeterminate],
	}
}
