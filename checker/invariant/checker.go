package invariant

import (
	"slices"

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
type run struct {
	config   Config       `state:"config"`
	driftPPM trace.Time   `state:"config"`  // by how much a span on a client's clock can differ from simulated time
	event    *trace.Event `state:"scratch"` // the event being observed
	server   serverMonitor
	failures []*trace.Failure `state:"report"` // shared between copies, and so never changed in place
	score    Score            `state:"report" only:"Exercised Unobservable Partial"`

	faulty    bool // a fault has occurred
	forgery   bool // a node has forged a reply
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
	slowest := million - config.ClientDriftPPM
	c.run = run{
		config:    config,
		driftPPM:  trace.Time((config.ClientDriftPPM*million + slowest - 1) / slowest),
		server:    c.run.server,
		firstCall: config.FirstCall && config.Traits.ChecksLeader,
	}
	c.run.server.reset(config)
	if !config.Traits.Cancel {
		c.run.score.Unobservable = only(rule.Cancel)
	}
	if config.Traits.EveryNode {
		c.run.score.Partial = only(rule.Moved) | only(rule.Notice)
	}
	for i := range config.Clients {
		c.clients[i].copyFrom(&client{})
	}
}

// Wants reports whether the checker needs events of this kind. The result never changes.
func (c *Checker) Wants(kind trace.Kind) bool { return kind <= trace.RunEnded }

// Observe checks the next event, which needs to be valid only during the call. After a broken assumption it does
// nothing, since the client is not to blame for the consequences.
func (c *Checker) Observe(e *trace.Event) {
	r := &c.run
	if r.server.failure != nil {
		return
	}
	r.event = e
	ofClient := e.Kind <= trace.StepEnded
	if !ofClient || e.At > r.server.nextExpiry {
		if r.server.observe(e); r.server.failure != nil {
			r.failures = append(slices.Clip(r.failures), r.server.failure)
			return
		}
	}
	if ofClient {
		c.clients[e.Client].observe(e)
	} else {
		c.observeEnvironment(e)
	}
}

func (c *Checker) observeEnvironment(e *trace.Event) {
	r := &c.run
	switch e.Kind {
	case trace.LockGranted:
		if e.Owner.Client == trace.None {
			break
		}
		if a := c.clients[e.Owner.Client].attempt(e.Owner.N); a != nil {
			a.token = e.Token
		}
	case trace.ReplyForged:
		r.faulty = true
		r.forgery = true
	case trace.FaultInjected, trace.NodeCrashed, trace.NodeSteppedDown:
		r.faulty = true
	case trace.LeaderChanged:
		r.faulty = r.faulty || e.Step > 0
	case trace.ClientCrashed, trace.ProcessPaused, trace.ClockJumped:
		r.faulty = true
		if e.Client != trace.None {
			c.clients[e.Client].observe(e)
		}
	case trace.ClientStopped:
		c.clients[e.Client].observe(e)
	case trace.RunEnded:
		for i := range r.config.Clients {
			c.clients[i].checkDuties(trace.Never)
			c.clients[i].checkAllReturned()
		}
	}
}

// Failures returns the violations so far, earliest first: at most one with each ID, and one broken assumption.
// The result stays valid after Reset. Callers must not modify it.
func (c *Checker) Failures() []*trace.Failure { return c.run.failures }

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
	c.run.server = server
	for i := range c.run.config.Clients {
		c.clients[i].copyFrom(&src.clients[i])
	}
}

// AppendState appends a canonical encoding of the state, with times relative to now.
//
// Of a client it encodes the open calls, requests, connections and duties with their time limits, the leader hint, and
// the grants that are held or owed. It omits what is settled and the fields that are marked lossy, so that a model
// checker merges states that differ only in their past. Demands that depend on those are checked along one path to
// each state, which can miss a violation but cannot invent one.
func (c *Checker) AppendState(now trace.Time, dst []byte) []byte {
	dst = c.run.server.appendState(now, dst)
	dst = appendFlags(appendUints(dst, uint64(c.run.score.Broken)), c.run.firstCall)
	for i := range c.run.config.Clients {
		dst = c.clients[i].appendState(dst)
	}
	return dst
}

// exercise notes that the client is in a situation in which it can break an invariant.
func (r *run) exercise(i rule.Invariant) { r.score.Exercised |= only(i) }

// report records a violation of an invariant, unless an earlier one has the same ID.
func (r *run) report(i rule.Invariant, e *trace.Event, earlier cause, note string) {
	if r.config.Skip&only(i) != 0 {
		return
	}
	r.exercise(i)
	r.score.Broken |= only(i)
	f := newFailure(e, i.String(), earlier.kind, note)
	f.At = r.event.At
	f.Step = r.event.Step
	f.RelatedStep = earlier.step
	if !slices.ContainsFunc(r.failures, func(g *trace.Failure) bool { return g.ID() == f.ID() }) {
		r.failures = append(slices.Clip(r.failures), f)
	}
}

// newFailure says that e violates a property. related is the kind of the earlier event that e contradicts, and note
// explains the contradiction.
func newFailure(e *trace.Event, property string, related trace.Kind, note string) *trace.Failure {
	return &trace.Failure{
		Property: property, At: e.At, Step: e.Step, Event: e.Clone(), Related: related, Notes: []string{note},
	}
}
