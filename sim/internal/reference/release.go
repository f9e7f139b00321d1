package reference

import (
	"slices"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// maxTries is the maximum number of connections on which one release is sent (rule release-again).
const maxTries = 3

// A release is a pending R request. All calls for the same key and token share one (rule one-release).
type release struct {
	progress
	key   string
	token uint64
	tries uint8 // number of connections on which it was sent
}

// A call is a pending call of Release. It waits for the release with its key and token.
type call struct {
	op        demux.OpID // 0 once the call is settled
	key       string
	token     uint64
	held      bool // the call occupies its grant's slot in the table of held grants (rule own-capacity)
	cancelled bool // the call was cancelled while the release was being written
}

func (k *call) waitsFor(r *release) bool { return k.op != 0 && k.token == r.token && k.key == r.key }

// release queues a release, joins the call to a pending one, or refuses it at once.
func (c *Core) release(in *demux.Input) {
	held := c.removeHeld(in.Key, in.Token) // the caller is done with the token, whatever the outcome (rule one-release)
	switch {
	case c.closing:
		c.complete("shut-down", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseClosed})
		return
	case !held && len(c.calls)-c.heldSlots() == c.opts.MaxReleases:
		c.complete("own-capacity", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseFull})
		return
	}

	k := call{op: in.Op, key: in.Key, token: in.Token, held: held}
	c.calls = append(c.calls, k)
	if c.releaseOf(&k) != nil {
		c.inputRule = "one-release"
		return
	}
	p := c.queuedFor(c.opts.ConnectTimeout)
	c.releases = append(c.releases, release{progress: p, key: in.Key, token: in.Token})
}

// heldSlots returns the number of calls that occupy a slot in the table of held grants.
func (c *Core) heldSlots() (n int) {
	for i := range c.calls {
		if k := &c.calls[i]; k.held && k.op != 0 {
			n++
		}
	}
	return n
}

func (c *Core) endCall(rule string, k *call, r *release, outcome demux.Effect) {
	outcome.Tries = r.tries
	c.complete(rule, k.op, outcome)
	k.op = 0
}

func (c *Core) endRelease(rule string, r *release, outcome demux.Effect) {
	for i := range c.calls {
		if k := &c.calls[i]; k.waitsFor(r) {
			c.endCall(rule, k, r, outcome)
		}
	}
	r.settle()
}

// unanswered returns the outcome of a release that ends without a reply. It is NotSent only if no connection accepted a
// byte of it (rule not-sent).
func (r *release) unanswered(cause demux.Cause) demux.Effect {
	if r.tries > 0 {
		return demux.Effect{Outcome: demux.Indeterminate}
	}
	return demux.Effect{Outcome: demux.NotSent, Cause: cause}
}

func (c *Core) releaseOf(k *call) *release {
	for i := range c.releases {
		if k.waitsFor(&c.releases[i]) {
			return &c.releases[i]
		}
	}
	return nil
}

// callsOf returns the number of calls that wait for r.
func (c *Core) callsOf(r *release) (n int) {
	for i := range c.calls {
		if c.calls[i].waitsFor(r) {
			n++
		}
	}
	return n
}

// cancelCall cancels one call. The release itself is cancelled only with its last call (rule one-release).
func (c *Core) cancelCall(k *call, r *release) {
	switch {
	case r.stage == writing && c.closing:
		c.inputRule = "shut-down"
	case r.stage == writing:
		k.cancelled = true
		c.inputRule = "sent-per-frame"
		if !slices.ContainsFunc(c.calls, func(k call) bool { return k.waitsFor(r) && !k.cancelled }) {
			c.giveUpConn("sent-per-frame", r.gen, demux.CauseCancelled)
		}
	case c.callsOf(r) > 1:
		c.endCall("one-release", k, r, r.unanswered(demux.CauseCancelled))
	default:
		c.giveUpRelease(r, demux.CauseCancelled)
	}
}

// expireRelease handles the timer of a release. A missing reply ends only the current try (rule release-again).
func (c *Core) expireRelease(r *release) {
	if r.stage == unsent {
		c.giveUpRelease(r, demux.CauseDeadline)
		return
	}
	r.deadline = demux.Never
	c.giveUpConn("deadline", r.gen, demux.CauseDeadline)
}

// giveUpRelease abandons a release because of a cancel, its deadline, or Close.
func (c *Core) giveUpRelease(r *release, cause demux.Cause) {
	switch r.stage {
	case unsent:
		c.endRelease(ruleOf(cause), r, r.unanswered(cause))
	case writing:
		c.remember(&r.progress, cause)
	case sent:
		c.endRelease(ruleOf(cause), r, r.unanswered(cause))
		c.giveUpConn(ruleOf(cause), r.gen, cause)
	}
}

// sendAgain requeues a release whose connection has ended, unless its tries are used up (rule release-again).
func (c *Core) sendAgain(r *release) {
	if r.tries == maxTries {
		c.endRelease("release-again", r, demux.Effect{Outcome: demux.Indeterminate})
		return
	}
	r.enqueue()
}

// replyToRelease settles the release that an R or N frame answers, and reports whether there is one (rule match).
func (c *Core) replyToRelease(n *conn, m *wire.Message) bool {
	for i := range c.releases {
		r := &c.releases[i]
		if !r.on(n) || r.key != string(m.Key) || r.token != m.Token {
			continue
		}

		if r.stage == writing {
			r.tries++ // the reply proves that it was sent (rule sent-per-frame)
		}
		switch {
		case m.Op == wire.OpReleased:
			c.endRelease(r.matchRule(), r, demux.Effect{Outcome: demux.Released})
		case r.tries > 1:
			c.endRelease("resent-n", r, demux.Effect{Outcome: demux.NotFound, Resent: true})
		default:
			c.inputRule = "values"
			c.endRelease("values", r, demux.Effect{Outcome: demux.NotFound})
		}
		return true
	}
	return false
}
