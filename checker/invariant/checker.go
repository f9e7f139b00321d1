package invariant

import (
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/contract"
	"ticketing/checker/internal/facts"
	"ticketing/checker/internal/policy"
	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Checker checks all invariants and assumptions event by event. Once its tables have grown to the size of a run, it
// allocates only to report a violation. It is not safe for concurrent use.
//
// Here and in the other types, a tag "state" says why CopyFrom or AppendState may leave out a field. Package state
// defines those tags. In particular, "unused" means only that the runs of a model checker do not need the field.
type Checker struct {
	config  facts.Config  `state:"config"`
	options demux.Options `state:"config"` // those of the core, if the policy is checked
	policy  bool          // it is checked
	count   int           // how many clients the run has

	server  serverMonitor
	found   check.Collector
	clients [trace.MaxClients]client
}

// A client has the facts about one client, and the state of the checks on it.
type client struct {
	view     check.View
	contract contract.Checks
	policy   policy.Checks
}

// New returns a Checker. Call Reset before the first event.
func New() *Checker {
	c := &Checker{}
	for i := range c.clients {
		c.clients[i].view = check.View{
			Client: facts.Client{Config: &c.config, Server: &c.server, Index: int16(i)}, Found: &c.found,
		}
	}
	return c
}

// Reset prepares the checker for a new trace.
func (c *Checker) Reset(config Config) {
	c.config = facts.Config{
		Nodes: config.Nodes, Addrs: config.Addrs, ClientPPM: config.ClientPPM, SecretSize: config.SecretSize,
		KeyNames: config.KeyNames, Traits: config.Traits.WithDefaults(),
	}
	c.found = check.Collector{Checked: rule.OfContract, Score: Score{Unobservable: Unobservable(config.Traits)}}
	c.policy = config.Policy != nil
	if c.policy {
		c.options = *config.Policy
		c.found.Checked = rule.Every
	}
	c.count = config.Clients
	c.server.reset(config)

	for i := range c.count {
		c.clients[i].view.Reset()
		c.clients[i].resetChecks()
	}
}

// Unobservable returns the invariants about calls that a client with these traits does not offer.
func Unobservable(t trace.Traits) (rules rule.Set) {
	if !t.Cancel {
		rules |= rule.Cancel.Set()
	}
	if !t.Shutdown {
		rules |= rule.Closes.Set()
	}
	return rules
}

func (cl *client) resetChecks() {
	cl.contract.CopyFrom(&contract.Checks{})
	cl.policy.CopyFrom(&policy.Checks{})
}

// Wants reports whether the checker needs events of this kind. The result never changes.
func (c *Checker) Wants(kind trace.Kind) bool { return !kind.ForReports() }

// Observe checks the next event, which needs to be valid only during the call.
//
// The server is checked until its first failure. The clients are checked to the end, but they may not be to blame for
// failures that are marked as [trace.Failure.AfterServerFault].
func (c *Checker) Observe(e *trace.Event) {
	if e.Fault != fault.None && e.Fault.Row().Breaks != "" {
		c.found.ServerAtFault = true
	}

	// To the server's monitor, an event of a client only tells the time, which matters once a lease is overdue.
	ofClient := e.Kind.OfClient()
	if c.server.failure == nil && (!ofClient || e.At > c.server.nextExpiry) {
		c.server.observe(e)
		if c.server.failure != nil {
			c.found.Failures = append(slices.Clip(c.found.Failures), c.server.failure)
			c.found.ServerAtFault = true
		}
	}

	switch {
	case ofClient || strikesClient(e):
		c.observeClient(&c.clients[e.Client], e)
	case e.Kind == trace.RunEnded:
		for i := range c.count {
			c.endRun(&c.clients[i], e)
		}
	default:
		for i := range c.count {
			c.clients[i].view.RecordEnvironment(e)
		}
	}
}

// strikesClient reports whether e, which is no input or action of a client, happens inside one all the same. Such an
// event has the reading of the client's clock.
func strikesClient(e *trace.Event) bool {
	switch e.Kind {
	case trace.ClientCrashed, trace.ClientStopped, trace.ClockJumped:
		return e.Client != trace.None
	case trace.FaultInjected:
		return e.Fault.Row().Suspends || e.Fault == fault.DataWithEnd || e.Fault == fault.TLSFailure
	}
	return false
}

// observeClient checks and records an event of a client. First come the checks of what the client has had to do before
// the event. The contract goes before the policy, so a mistake that breaks both is reported as
// a contract violation first.
func (c *Checker) observeClient(cl *client, e *trace.Event) {
	v := &cl.view
	v.Event = e
	if timePassed := v.Begin(e); timePassed {
		if v.HasSlack() {
			cl.contract.CheckReactions(v)
		}
		c.checkTimers(cl)
	}

	cl.contract.Observe(v)
	if c.policy {
		cl.policy.Observe(policy.View{View: v, Options: &c.options})
	}
	v.Record(e)

	switch {
	case e.Kind == trace.StepEnded && !v.HasSlack():
		cl.contract.CheckReactions(v)
		if c.policy {
			cl.policy.CheckStep(policy.View{View: v, Options: &c.options})
		}
	case e.Kind == trace.ClientCrashed || e.Kind == trace.ClientStopped:
		cl.resetChecks()
	}
}

func (c *Checker) checkTimers(cl *client) {
	cl.contract.CheckTimers(&cl.view)
	if c.policy {
		cl.policy.CheckTimers(policy.View{View: &cl.view, Options: &c.options})
	}
}

// endRun checks a client that will never be woken again.
func (c *Checker) endRun(cl *client, e *trace.Event) {
	cl.view.Event = e
	cl.view.EndRun()
	cl.contract.CheckReactions(&cl.view)
	c.checkTimers(cl)
}

// Failures returns the violations so far, earliest first, without repeats (see [trace.Failure.Repeats]).
// The result stays valid after Reset. Callers must not modify it.
func (c *Checker) Failures() []*trace.Failure { return c.found.Failures }

// Unanswered returns how many requests a client has written, and got no reply to, on connections that have not ended.
// The time that Observe takes grows with that number, so the caller should bound it.
func (c *Checker) Unanswered(client int) int { return len(c.clients[client].view.Requests) }

// DescribeDials returns lines for people that name the leader, the nodes that a client has dialed lately, and how each
// try has ended.
func (c *Checker) DescribeDials(client int) []string {
	return c.clients[client].view.DescribeDials(nil)
}

// Score returns what the trace has shown so far.
func (c *Checker) Score() Score { return c.found.Score }

// ServerAtFault reports whether the server has broken an assumption, or a fault was injected to make it do so.
func (c *Checker) ServerAtFault() bool { return c.found.ServerAtFault }

// CopyFrom makes the checker equal to src. It reuses the receiver's memory.
func (c *Checker) CopyFrom(src *Checker) {
	c.config, c.options, c.policy, c.count = src.config, src.options, src.policy, src.count
	c.server.copyFrom(&src.server)
	c.found = src.found
	for i := range c.count {
		to, from := &c.clients[i], &src.clients[i]
		to.view.CopyFrom(&from.view.Client)
		to.contract.CopyFrom(&from.contract)
		to.policy.CopyFrom(&from.policy)
	}
}

// AppendState appends a canonical encoding of the state between two steps. Times are relative to now, and to the
// present readings of the clients' clocks.
//
// Checkers with equal encodings give equal verdicts from then on, but only in the runs of a model checker. Those runs
// have no healthy periods between bursts of faults, and their clients have no slack and are never woken late. The
// encoding leaves out the state that only other runs need.
func (c *Checker) AppendState(now trace.Time, readings [trace.MaxClients]trace.Time, dst []byte) []byte {
	e := facts.Encoder{Dst: dst}
	c.server.encode(now, &e)
	e.Uints(uint64(c.found.Score.Broken))
	for i := range c.count {
		cl := &c.clients[i]
		e = cl.view.Encoder(readings[i], e.Dst)
		e.Facts()
		cl.contract.Encode(&e)
		if c.policy {
			cl.policy.Encode(&e, &c.options)
		}
	}
	return e.Dst
}
