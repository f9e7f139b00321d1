package reference

import "ticketing/client/demux"

// triesMax bounds the connections on which one R has a byte accepted (release-again).
const triesMax = 3

// release is an R for a grant that callers give back. There is one for each key and token (one-release).
type release struct {
	progress
	key   string
	token uint64
	tries uint8 // connections on which a byte of it was accepted, or its reply was read
}

// call is a caller's call of Release. It waits for the release with its key and token.
type call struct {
	op        demux.OpID // 0: settled in this step
	key       string
	token     uint64
	held      bool // it keeps the place of its grant in the table of held grants (own-capacity)
	cancelled bool // while the R was being written
}

func (k *call) waitsFor(r *release) bool { return k.op != 0 && k.token == r.token && k.key == r.key }

func (c *Core) release(in *demux.Input) {
	held := c.unhold(in.Key, in.Token) // from here on the token is not in use, whatever becomes of it (one-release)
	switch {
	case c.closing:
		c.complete("shut-down", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseClosed})
		return
	case !held && len(c.calls)-c.heldPlaces() == c.o.MaxReleases:
		c.complete("own-capacity", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseFull})
		return
	}
	k := call{op: in.Op, key: in.Key, token: in.Token, held: held}
	c.calls = append(c.calls, k)
	if c.releaseOf(&k) != nil {
		c.inputRule = "one-release"
		return
	}
	p := progress{limit: after(c.now, demux.Time(c.o.Grace))}
	c.releases = append(c.releases, release{progress: p, key: in.Key, token: in.Token})
}

// heldPlaces is how many calls have the place of a held grant.
func (c *Core) heldPlaces() (n int) {
	for i := range c.calls {
		if k := &c.calls[i]; k.held && k.op != 0 {
			n++
		}
	}
	return n
}

func (c *Core) endCall(rule string, k *call, r *release, how demux.Effect) {
	how.Tries = r.tries
	c.complete(rule, k.op, how)
	k.op = 0
}

func (c *Core) endRelease(rule string, r *release, how demux.Effect) {
	for i := range c.calls {
		if k := &c.calls[i]; k.waitsFor(r) {
			c.endCall(rule, k, r, how)
		}
	}
	r.settle()
}

// unanswered is how a release ends without a reply: by whether a byte of it was accepted on any connection (not-sent).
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

func (c *Core) callsOf(r *release) (n int) {
	for i := range c.calls {
		if c.calls[i].waitsFor(r) {
			n++
		}
	}
	return n
}

// cancelCall ends one call alone; the cancel of the last one cancels the release (one-release).
func (c *Core) cancelCall(k *call, r *release) {
	switch {
	case r.stage == writing:
		k.cancelled = k.cancelled || r.remembered == demux.CauseNone
		c.inputRule = "sent-per-frame"
	case c.callsOf(r) > 1:
		c.endCall("one-release", k, r, r.unanswered(demux.CauseCancelled))
	default:
		c.giveUpRelease(r, demux.CauseCancelled)
	}
}

// giveUpRelease ends a release that was cancelled, is overdue, or meets Close.
func (c *Core) giveUpRelease(r *release, cause demux.Cause) {
	switch r.stage {
	case unsent:
		c.endRelease(ruleOf(cause), r, r.unanswered(cause))
	case writing:
		c.remember(&r.progress, cause)
	case sent:
		c.endRelease(ruleOf(cause), r, r.unanswered(cause))
		c.giveUpConn(cause)
	}
}

// sendAgain queues an R whose connection ended for the next one, until its tries are used up (release-again).
func (c *Core) sendAgain(r *release) {
	if r.tries == triesMax {
		c.endRelease("release-again", r, demux.Effect{Outcome: demux.Indeterminate})
		return
	}
	r.backToQueue()
}

// replyToRelease settles the release that an R or N answers. It reports whether there is one (match).
func (c *Core) replyToRelease(n *conn, f *Frame) bool {
	for i := range c.releases {
		r := &c.releases[i]
		if !r.on(n) || r.key != string(f.Key) || r.token != f.Token {
			continue
		}
		if r.stage == writing {
			r.tries++ // the reply proves that it was sent (sent-per-frame)
		}
		switch {
		case f.Op == OpReleased:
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
