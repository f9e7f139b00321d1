package core

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/internal/reference"
)

// StateDiff is a difference between the states of a client and its reference model.
type StateDiff struct {
	trace.StateDiff
	Rule  string      // ID of the rule that governs the variable
	Entry demux.Entry // the variable, with the operation ID that the trace uses
}

// StateDiff returns the most significant difference between the states of the core and its reference model. It returns
// nil if they are equal, or if the model did not take the latest step.
func (c *Client) StateDiff() *StateDiff {
	if d := c.lockstep.Divergence(); !c.setup.Reference || d != nil && d.Step < c.steps {
		return nil
	}
	if d := c.lockstep.StateDiff(); d != nil {
		return c.describeDiff(d)
	}
	return nil
}

func (c *Client) describeDiff(d *reference.StateDiff) *StateDiff {
	entry := *cmp.Or(d.Got, d.Want)
	v := c.describeEntry(&entry)
	diff := trace.StateDiff{Variable: v.name, Got: v.absent, Want: v.absent}
	if d.Got != nil {
		diff.Got = v.value
	}
	if d.Want != nil {
		if want := c.describeEntry(d.Want); want.name == v.name {
			diff.Want = want.value
		} else {
			diff.Want += ", and " + want.String()
		}
	}
	if d.Duplicate {
		diff.Got, diff.Want = "queued twice", "queued once"
	} else if diff.Got == diff.Want && d.Got != nil && d.Want != nil && d.Got.N != d.Want.N {
		// Rounding hides the difference.
		diff.Got += fmt.Sprintf(" (exact value %d)", d.Got.N)
		diff.Want += fmt.Sprintf(" (exact value %d)", d.Want.N)
	}

	diff.Headline = cmp.Or(c.consequence(d), fmt.Sprintf("%s is %s instead of %s", v.name, diff.Got, diff.Want))
	if d.Grace > 0 {
		diff.Want += fmt.Sprintf(" (wait %s + grace %s)",
			trace.Span(trace.Time(d.Wait)), trace.Span(trace.Time(d.Grace)))
	}
	entry.Op = demux.OpID(c.traceOp(entry.Op))
	return &StateDiff{StateDiff: diff, Rule: d.Rule, Entry: entry}
}

// consequence says what a difference means for the client's behavior. It returns "" if the two values say it best.
func (c *Client) consequence(d *reference.StateDiff) string {
	e := cmp.Or(d.Got, d.Want)
	token := tokenText(e.Token)
	missing, extra := d.Got == nil, d.Want == nil && !d.Duplicate
	both := d.Got != nil && d.Want != nil
	expiryDiffers := both && e.Token == d.Want.Token && e.Key == d.Want.Key && e.N != d.Want.N

	switch kind := e.Kind; {
	case kind == demux.EntryClock && both:
		return "the client's clock goes back by " + trace.Span(trace.Time(d.Want.N-d.Got.N))
	case kind == demux.EntryHeld && missing:
		return "the client forgets that a caller holds " + token
	case kind == demux.EntryHeld && extra:
		return "the client believes that a caller holds " + token
	case kind == demux.EntryHeld && expiryDiffers:
		return "the client expects the lease of " + token + " to expire " + offsetText(e.N, d.Want.N)
	case kind == demux.EntryHighWater && both && e.Token == 0:
		return "the client forgets that callers may hold tokens up to " + tokenText(d.Want.Token)
	case kind == demux.EntryHighWater && both:
		return fmt.Sprintf("the client may release orphans above %s instead of above %s",
			token, tokenText(d.Want.Token))
	case kind == demux.EntryOrphan && expiryDiffers:
		return "the orphan release of " + token + " expires " + offsetText(e.N, d.Want.N)
	case kind == demux.EntryOrphan && missing && e.Gen != 0:
		return "the client has no record of an orphan release of " + token + " in flight"
	case kind == demux.EntryOrphan && missing:
		return "the client does not release " + token + ", which no caller holds"
	case kind == demux.EntryOrphan && extra:
		return "the client releases " + token + " as an orphan, and the reference model does not"
	case kind == demux.EntryOrphan && both && e.Token != d.Want.Token:
		return fmt.Sprintf("the client releases %s as an orphan instead of %s", token, tokenText(d.Want.Token))
	case kind == demux.EntryJoined && missing:
		return "the client forgets that " + c.requestText(e) + " waits for its outcome"
	case kind == demux.EntryStage && extra && e.Op == 0 && !c.isKeptWaiter(e):
		return "the client has an extra release request for " + token
	case kind == demux.EntryHint && both && d.Got.N < 0:
		return "the client forgets that " + nodeText(d.Want.N) + " is named as the leader"
	case kind == demux.EntryHint && both && d.Want.N < 0:
		return "the client takes " + nodeText(d.Got.N) + " for the leader, and the reference model does not"
	}
	return ""
}

// variable is a state variable of a core, in words.
type variable struct {
	name, value string
	absent      string // the value in a core that has no such entry
}

func (v variable) String() string { return v.name + " is " + v.value }

func (c *Client) describeEntry(e *demux.Entry) variable {
	conn := "connection " + trace.NumberText(uint64(e.Gen))
	grant := tokenText(e.Token) + " of lock " + trace.KeyText(int16(slices.Index(c.setup.Keys, e.Key)))
	request := c.requestText(e)
	when := c.timeText(e.N)
	written := "queued for sending"
	if e.Gen != 0 {
		written = "written on " + conn
	}
	// A faulty core can report any N, so clamp it.
	enum := func(names ...string) string { return names[min(max(e.N, 0), int64(len(names)-1))] }

	switch e.Kind {
	case demux.EntryClock:
		return variable{"the clock", fmt.Sprintf("at %d ns", e.N), "unset"}
	case demux.EntryHeld:
		return variable{grant, "held, expiring " + when, "not held"}
	case demux.EntryHighWater:
		return variable{"the high-water mark", tokenText(e.Token), "unset"}
	case demux.EntryOrphan:
		return variable{"the orphan release of " + grant, written + ", expiring " + when, "not in the lane"}
	case demux.EntryJoined:
		return variable{request, "waiting for the release of " + grant, "settled"}
	case demux.EntryStage:
		return variable{request, enum(written, "being written on "+conn, "sent on "+conn), "not pending"}
	case demux.EntryQueueHead:
		return variable{"the next acquire to send", request, "none"}
	case demux.EntryConnState:
		return variable{conn, enum("", "being dialed", "open", "closing"), "gone"}
	case demux.EntryPhase:
		phase := enum("waiting for the challenge", "waiting for its leader check", "ready", "due for a leader check")
		return variable{conn, phase, "gone"}
	case demux.EntryProven:
		return variable{conn, enum("unproven", "proven"), "gone"}
	case demux.EntryPartialFrame:
		return variable{"the partial frame on " + conn, trace.BytesText([]byte(e.Key)), "discarded"}
	case demux.EntryHint:
		return variable{"the leader hint", nodeText(e.N), "unset"}
	case demux.EntryNextAddr:
		return variable{"the node to dial without a hint", nodeText(e.N), "unset"}
	case demux.EntryFailures:
		return variable{"the number of failed connections since the last good one", fmt.Sprint(e.N), "unset"}
	case demux.EntryDialAfter:
		return variable{"the earliest next dial", when, "unset"}
	case demux.EntryCheckDeadline:
		return variable{"the deadline for the dial or leader check of " + conn, when, "unset"}
	}
	return variable{"the deadline of " + request, when, "unset"}
}

// requestText names the request that an entry belongs to.
func (c *Client) requestText(e *demux.Entry) string {
	switch {
	case e.Op != 0:
		return "the " + trace.OperationText(int16(c.setup.Index), c.traceOp(e.Op))
	case c.isKeptWaiter(e):
		return "the abandoned acquire of owner " + trace.NumberText(e.Token)
	case e.Token != 0:
		return "the release of " + tokenText(e.Token)
	}
	return "the write on connection " + trace.NumberText(uint64(e.Gen))
}

// isKeptWaiter reports whether an entry without an operation belongs to an acquire that has outlived its caller's
// deadline, rather than to a release. Its Token is then an owner.
func (c *Client) isKeptWaiter(e *demux.Entry) bool {
	issued := e.Token-c.setup.OwnerBase-1 < c.acquires
	releasing := false
	c.lockstep.Entries(func(o demux.Entry) {
		releasing = releasing || o.Kind == demux.EntryJoined && o.Key == e.Key && o.Token == e.Token
	})
	return issued && e.Key != "" && !releasing
}

// timeText describes an instant on a client's clock relative to the present.
func (c *Client) timeText(at int64) string {
	switch ahead := demux.Time(at) - demux.Time(c.now); {
	case demux.Time(at) == demux.Never:
		return "never"
	case ahead > 0:
		return "in " + trace.Span(trace.Time(ahead))
	}
	return "now"
}

// offsetText says by how much the instant got misses the instant want.
func offsetText(got, want int64) string {
	offset, direction := trace.Time(got-want), " too late"
	if got < want {
		offset, direction = -offset, " too early"
	}
	if offset < trace.Microsecond {
		return fmt.Sprintf("%d ns%s", offset, direction)
	}
	return trace.Span(offset) + direction
}

func tokenText(token uint64) string { return "token " + trace.NumberText(token) }

func nodeText(addr int64) string {
	if addr < 0 {
		return "empty"
	}
	return fmt.Sprintf("node %d", addr)
}
