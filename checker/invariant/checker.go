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

// A Checker checks a trace against the rules for clients and the assumptions about the server, one event at a time.
// Once its buffers have grown to fit a run, it allocates only to report a violation. It is not safe for concurrent use.
//
// The "state" struct tags explain why CopyFrom or AppendState may omit a field; see package state.
type Checker struct {
	config  facts.Config  `state:"config"`
	options demux.Options `state:"config"` // the core's options; valid only if policy is set
	policy  bool          // whether to run the policy checks
	count   int           // number of clients in the run

	server  serverMonitor
	found   check.Collector
	clients [trace.MaxClients]client
}

// A client holds the facts and check state for one simulated client.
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
			Config: &c.config, Server: &c.server, Index: int16(i), Found: &c.found,
		}
	}
	return c
}

// Reset prepares the checker for a new trace.
func (c *Checker) Reset(config Config) {
	c.config = facts.Config{
		Nodes: config.Nodes, Addrs: config.Addrs, ClientPPM: config.ClientPPM, SecretSize: config.SecretSize,
		KeyNames: config.KeyNames, ByLease: config.ByLease, Traits: config.Traits.WithDefaults(),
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

// Unobservable returns the invariants that cannot be tested because a client with traits t lacks cancellation or Close.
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

// Observe checks the next event. The caller may reuse e after Observe returns.
//
// Observe stops checking the server after the first server violation, but keeps checking the clients. A misbehaving
// server can cause clients to fail, so later client failures are marked with [trace.Failure.AfterServerFault].
func (c *Checker) Observe(e *trace.Event) {
	if e.Fault != fault.None && e.Fault.Row().Breaks != "" {
		c.found.ServerAtFault = true
	}

	// The server monitor uses client events only for their timestamps, so skip them unless a lease is overdue.
	ofClient := e.Kind.OfClient()
	if c.server.failure == nil && (!ofClient || e.At > c.server.nextExpiry) {
		c.server.observe(e)
		if c.server.failure != nil {
			c.found.Failures = append(slices.Clip(c.found.Failures), c.server.failure)
			c.found.ServerAtFault = true
		}
	}

	switch {
	case ofClient || affectsClient(e):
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

// affectsClient reports whether e is something that happens to a client, such as a crash or clock jump, rather than an
// ordinary input or action. Such events carry a timestamp from the client's clock.
func affectsClient(e *trace.Event) bool {
	switch e.Kind {
	case trace.ClientCrashed, trace.ClientStopped, trace.ClockJumped:
		return e.Client != trace.None
	case trace.FaultInjected:
		f := e.Fault
		return f.Row().Suspends || f == fault.DataWithEnd || f == fault.TLSFailure || f == fault.BlockedClose
	}
	return false
}

// observeClient reports any time limits that the client has missed since its last event, then checks and records e.
// Contract checks run before policy checks so that contract violations are reported first.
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
	if c.policyApplies(cl) {
		cl.policy.Observe(policy.View{View: v, Options: &c.options})
	}
	v.Record(e)

	switch {
	case e.Kind == trace.StepEnded && !v.HasSlack():
		cl.contract.CheckReactions(v)
		if c.policyApplies(cl) {
			cl.policy.CheckStep(policy.View{View: v, Options: &c.options})
		}
	case e.Kind == trace.ClientCrashed || e.Kind == trace.ClientStopped:
		cl.resetChecks()
	}
}

func (c *Checker) policyApplies(cl *client) bool { return c.policy && !cl.view.HadTwins }

func (c *Checker) checkTimers(cl *client) {
	cl.contract.CheckTimers(&cl.view)
	if c.policyApplies(cl) {
		cl.policy.CheckTimers(policy.View{View: &cl.view, Options: &c.options})
	}
}

// endRun reports any work that the client left unfinished at the end of the run.
func (c *Checker) endRun(cl *client, e *trace.Event) {
	cl.view.Event = e
	cl.view.EndRun()
	cl.contract.CheckReactions(&cl.view)
	c.checkTimers(cl)
}

// Failures returns the violations found so far, earliest first and without duplicates (see [trace.Failure.Repeats]).
// The result stays valid after Reset. Callers must not modify it.
func (c *Checker) Failures() []*trace.Failure { return c.found.Failures }

// Unanswered returns the number of unanswered requests on a client's live connections. Callers should keep this number
// small, because each such request slows down Observe.
func (c *Checker) Unanswered(client int) int { return len(c.clients[client].view.Requests) }

// DescribeDials returns a human-readable summary of the current leader and a client's recent connection attempts.
func (c *Checker) DescribeDials(client int) []string {
	return c.clients[client].view.DescribeDials(nil)
}

// Score returns the invariants exercised and violated so far.
func (c *Checker) Score() Score { return c.found.Score }

// ServerAtFault reports whether the server violated an assumption or a fault was injected to make it do so.
func (c *Checker) ServerAtFault() bool { return c.found.ServerAtFault }

// CopyFrom copies src into c, reusing c's buffers.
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

// AppendState appends a canonical encoding of the checker's state to dst. Call it between steps. Server times are
// encoded relative to now, and each client's times are encoded relative to its entry in readings.
//
// The encoding is meant only for the model checker. During model checking, two Checkers with equal encodings reach the
// same verdicts on all later events. The model checker does not simulate slow clients, late wakeups or healthy periods
// between fault bursts, so the encoding omits the related state.
func (c *Checker) AppendState(now trace.Time, readings [trace.MaxClients]trace.Time, dst []byte) []byte {
	var e facts.Encoder
	e.Dst = dst
	c.server.encode(now, &e)
	e.Uint(uint64(c.found.Score.Broken))
	for i := range c.count {
		cl := &c.clients[i]
		e = cl.view.Encoder(readings[i], e.Dst)
		e.Facts()
		cl.contract.Encode(&e)
		if c.policyApplies(cl) {
			cl.policy.Encode(&e, &c.options)
		}
	}
	return e.Dst
}
