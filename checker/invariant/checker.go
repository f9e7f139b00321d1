package invariant

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Checker checks all invariants and assumptions event by event. Once its tables have grown to the size of a run, it
// allocates only to report a violation. It is not safe for concurrent use.
type Checker struct {
	run     run
	clients [trace.MaxClients]client
}

// run is the state that the trackers of all clients share.
//
// Here and in the other types, a tag "state" says why CopyFrom or AppendState may leave out a field. Package sim/state
// defines those tags. In particular, "unused" means only that the runs of a model checker do not need the field.
type run struct {
	config Config        `state:"config"`
	traits *trace.Traits `state:"own"`     // points to config.Traits
	event  *trace.Event  `state:"scratch"` // the event being observed

	exemptionApplied bool `state:"scratch"` // set by exempt, and read by judgeAndCount

	server   serverMonitor
	health   health           `state:"unused: healthy periods"`
	failures []*trace.Failure `state:"report"` // shared between copies, and so never changed in place
	score    Score            `state:"report" only:"Exercised Unobservable Occasions Exempt BrokenAt"`

	sabotaged bool `state:"unused: the self-test"` // a fault has made the server break an assumption on purpose
	firstCall bool // the outcome that Config.FirstCall is about is still to come
}

// New returns a Checker. Call Reset before the first event.
func New() *Checker {
	c := &Checker{}
	for i := range c.clients {
		c.clients[i] = client{run: &c.run, index: int16(i)}
	}
	return c
}

// Reset prepares the checker for a new trace.
func (c *Checker) Reset(config Config) {
	c.run = run{
		config:    config,
		traits:    &c.run.config.Traits,
		server:    c.run.server,
		firstCall: config.FirstCall && config.Traits.ChecksLeader,
	}
	c.run.server.reset(config)
	if !config.Traits.Cancel {
		c.run.score.Unobservable |= only(rule.Cancel)
	}
	if !config.Traits.Shutdown {
		c.run.score.Unobservable |= only(rule.Closes)
	}
	for i := range config.Clients {
		c.clients[i].copyFrom(&client{clock: newClock()})
	}
}

// Wants reports whether the checker needs events of this kind. The result never changes.
func (c *Checker) Wants(kind trace.Kind) bool { return !kind.ForReports() }

// Observe checks the next event, which needs to be valid only during the call.
//
// The client is not to blame for the consequences of a broken assumption. So once a fault has made the server break
// one, only the server is checked. Once a broken assumption has been reported, nothing is checked any more.
func (c *Checker) Observe(e *trace.Event) {
	r := &c.run
	if r.server.failure != nil {
		return
	}
	r.event = e

	// To the server's monitor, an event of a client only tells the time, which matters once a lease is overdue.
	ofClient := e.Kind.OfClient()
	if !ofClient || e.At > r.server.nextExpiry {
		r.server.observe(e)
		if r.server.failure != nil {
			r.failures = append(slices.Clip(r.failures), r.server.failure)
			return
		}
	}

	if e.Fault != fault.None && e.Fault.Row().Breaks != "" {
		r.sabotaged = true
	}
	if r.sabotaged {
		return
	}
	if ofClient {
		c.clients[e.Client].observe(e)
	} else {
		c.observeEnvironment(e)
	}
}

// observeEnvironment passes an event of the server or a fault on to the trackers of the clients that it concerns.
func (c *Checker) observeEnvironment(e *trace.Event) {
	c.run.health.observe(e)
	switch e.Kind {
	case trace.FaultsBegan:
		for i := range c.run.config.Clients {
			c.clients[i].noteBurst()
		}
	case trace.LockGranted:
		if e.Owner.Client == trace.None {
			break
		}
		// The outcome of the acquire will be compared with this token (guarantee committed).
		if owner := c.clients[e.Owner.Client].owner(e.Owner.N); owner != nil {
			owner.token = e.Token
		}
	case trace.LockFreed:
		for i := range c.run.config.Clients {
			c.clients[i].noteFreed(e)
		}
	case trace.FaultInjected:
		if e.Fault.Row().Suspends {
			c.clients[e.Client].observe(e)
		}
		// These faults end a connection inside the client's transport, so no event of the network shows the cause.
		if e.Fault == fault.DataWithEnd || e.Fault == fault.TLSFailure {
			c.clients[e.Client].recordTransportFault(e)
		}
	case trace.ReplyForged:
		c.clients[e.Client].recordForgery(e)
	case trace.ClientCrashed, trace.ClientStopped, trace.ClockJumped:
		if e.Client != trace.None {
			c.clients[e.Client].observe(e)
		}
	case trace.RunEnded:
		for i := range c.run.config.Clients {
			c.clients[i].observeRunEnd()
		}
	}
}

// Failures returns the violations so far, earliest first: at most one with each ID, and one broken assumption.
// The result stays valid after Reset. Callers must not modify it.
func (c *Checker) Failures() []*trace.Failure { return c.run.failures }

// Unanswered returns how many requests a client has written, and got no reply to, on connections that have not ended.
// The time that Observe takes grows with that number, so the caller should bound it.
func (c *Checker) Unanswered(client int) int { return len(c.clients[client].requests) }

// Score returns what the trace has shown so far. Skipped invariants are neither exercised nor broken.
func (c *Checker) Score() Score {
	s := c.run.score
	s.Exercised &^= c.run.config.Skip
	return s
}

// CopyFrom makes the checker equal to src. It reuses the receiver's memory.
func (c *Checker) CopyFrom(src *Checker) {
	server := c.run.server
	server.copyFrom(&src.run.server)
	c.run = src.run
	c.run.traits = &c.run.config.Traits
	c.run.server = server
	for i := range c.run.config.Clients {
		c.clients[i].copyFrom(&src.clients[i])
	}
}

// AppendState appends a canonical encoding of the state between two steps. Times are relative to now, and to the
// present readings of the clients' clocks.
//
// Checkers with equal encodings give equal verdicts from then on, but only in the runs of a model checker. Those runs
// have no healthy periods between bursts of faults. Their clients have the traits of our core (package client/demux),
// and are never woken late. The encoding leaves out the state that only other runs need.
func (c *Checker) AppendState(now trace.Time, readings [trace.MaxClients]trace.Time, dst []byte) []byte {
	dst = c.run.server.appendState(now, dst)
	dst = appendFlags(appendUints(dst, uint64(c.run.score.Broken)), c.run.firstCall)
	for i := range c.run.config.Clients {
		dst = c.clients[i].appendState(readings[i], dst)
	}
	return dst
}
