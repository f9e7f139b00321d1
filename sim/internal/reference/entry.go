package reference

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"ticketing/client/demux"
)

// Entries yields what the specification remembers, as the client does.
func (c *Core) Entries(yield func(demux.Entry)) {
	put := func(what demux.EntryKind, e demux.Entry, n int64) {
		e.Kind, e.N = what, n
		yield(e)
	}
	request := func(e demux.Entry, p *progress) {
		if p.limit != demux.Never {
			put(demux.EntryDeadline, e, int64(p.limit))
		}
		e.Gen = p.gen
		put(demux.EntryStage, e, int64(p.stage))
	}
	ahead := func(t demux.Time) int64 { return int64(max(t, c.now)) }
	put(demux.EntryClock, demux.Entry{}, int64(c.now))
	for i := range c.releases {
		request(demux.Entry{Key: c.releases[i].key, Token: c.releases[i].token}, &c.releases[i].progress)
	}
	for _, k := range c.calls {
		put(demux.EntryJoined, demux.Entry{Op: k.op, Key: k.key, Token: k.token}, 0)
	}
	for i := range c.acquires {
		request(demux.Entry{Op: c.acquires[i].op, Key: c.acquires[i].key}, &c.acquires[i].progress)
	}
	if i := slices.IndexFunc(c.acquires, func(a acquire) bool { return a.stage == unsent }); i >= 0 {
		put(demux.EntryQueueHead, demux.Entry{Op: c.acquires[i].op, Key: c.acquires[i].key}, 0)
	}
	for _, l := range c.orphans {
		put(demux.EntryOrphan, demux.Entry{Key: l.key, Token: l.token, Gen: l.gen}, ahead(l.limit))
	}
	for _, n := range c.conns {
		n.entries(ahead, put)
	}
	if c.closing {
		return
	}
	for _, g := range c.held {
		put(demux.EntryHeld, demux.Entry{Key: g.key, Token: g.token}, int64(g.until))
	}
	losses := 0
	for _, n := range c.next.ends {
		losses += n
	}
	put(demux.EntryHighWater, demux.Entry{Token: c.mark}, 0)
	put(demux.EntryHint, demux.Entry{}, int64(c.next.hint))
	put(demux.EntryNextAddr, demux.Entry{}, int64(c.next.turn))
	put(demux.EntryFailures, demux.Entry{}, int64(losses))
	put(demux.EntryDialAfter, demux.Entry{}, ahead(c.next.gate))
}

func (n *conn) entries(ahead func(demux.Time) int64, put func(demux.EntryKind, demux.Entry, int64)) {
	e := demux.Entry{Gen: n.gen}
	put(demux.EntryConnState, e, int64(n.state)+1)
	if n.state == closing {
		return
	}
	proven := map[bool]int64{true: 1}
	put(demux.EntryProven, e, proven[n.proven])
	put(demux.EntryPartialFrame, demux.Entry{Gen: n.gen, Key: string(n.read)}, 0)
	if n.state == dialling || n.writing {
		put(demux.EntryDeadline, e, int64(n.until))
	}
	if !n.proven && n.probe != 0 {
		put(demux.EntryProbationEnd, e, ahead(n.probe))
	}
}

// Entries yields what the client remembers, if it says so.
func (p *Lockstep) Entries(yield func(demux.Entry)) {
	if c, ok := p.client.(interface{ Entries(func(demux.Entry)) }); ok {
		c.Entries(yield)
	}
}

// StateDiff is something that the client remembers differently than the specification does. One of them can be nil.
type StateDiff struct {
	Got, Want   *demux.Entry
	Rule        string     // that says what to remember
	Twice       bool       // the client releases that token by itself, and remembers it once more
	Wait, Grace demux.Time // the sum is the time until the specification gives up an acquire, if that is what differs
}

// StateDiff returns what explains most of all that the client remembers differently after the last step. It returns nil if
// they agree, and if the client is a core of another kind.
func (p *Lockstep) StateDiff() *StateDiff {
	var client, specified []demux.Entry
	p.Entries(func(e demux.Entry) { client = append(client, e) })
	if client == nil {
		return nil
	}
	p.spec.Entries(func(e demux.Entry) {
		if i := slices.Index(client, e); i >= 0 {
			client = slices.Delete(client, i, i+1)
		} else {
			specified = append(specified, e)
		}
	})
	for what := range demux.EntryKind(len(Sentences)) {
		a := &StateDiff{Got: find(client, what), Want: find(specified, what)}
		if a.Got != nil || a.Want != nil {
			a.Rule = p.spec.ruleOf(a, cmp.Or(a.Got, a.Want))
			a.Twice = what == demux.EntryOrphan && a.Want == nil &&
				slices.ContainsFunc(p.spec.orphans, func(l orphan) bool { return l.token == a.Got.Token })
			for _, q := range p.spec.acquires {
				if what == demux.EntryDeadline && a.Want != nil && q.op == a.Want.Op {
					a.Wait, a.Grace = q.limit-q.grace-p.spec.now, q.grace
				}
			}
			return a
		}
	}
	return nil
}

func find(entries []demux.Entry, what demux.EntryKind) *demux.Entry {
	i := slices.IndexFunc(entries, func(e demux.Entry) bool { return e.Kind == what })
	if i < 0 {
		return nil
	}
	return &entries[i]
}

// ruleOf is the rule that says whether to remember e. It can depend on the reply that was read.
func (c *Core) ruleOf(a *StateDiff, e *demux.Entry) string {
	twice := func(l orphan) bool { return l.token == e.Token }
	switch reply := c.reply; {
	case slices.Contains(ignoring, c.ruling):
		return c.ruling
	case c.closing && a.Want == nil:
		return "shut-down"
	case a.Got == nil && e.Gen != 0 && c.about != 0 && c.about < e.Gen, e.Kind == demux.EntryPartialFrame && c.about == 0:
		return "generations" // the input is about another connection
	case e.Kind == demux.EntryHint && reply == OpMoved && a.Want.N == noHint:
		return "one-hint"
	case e.Kind == demux.EntryHint && reply == OpMoved:
		return "moved"
	case e.Kind == demux.EntryHint && reply == OpNotice:
		return "notice"
	case e.Kind == demux.EntryHint && reply == OpError:
		return "backoff"
	case e.Kind == demux.EntryStage && e.Token != 0 && a.Want == nil:
		return "one-release"
	case e.Kind == demux.EntryNextAddr && reply != OpNone:
		return "proven"
	case e.Kind == demux.EntryFailures && a.Got != nil && a.Want != nil && a.Got.N == a.Want.N-1:
		return "pacing" // a failed connection does not count
	case e.Kind == demux.EntryHeld && reply == OpNone && a.Got == nil:
		return "close-proves-nothing"
	case e.Kind == demux.EntryOrphan && a.Want == nil && bytes.Contains(c.rest, fmt.Append(nil, " ", e.Token, " ")):
		return "rest-dropped"
	case e.Kind == demux.EntryOrphan && a.Want == nil && reply == OpNone:
		return "lane-end"
	case e.Kind != demux.EntryOrphan || reply != OpGranted:
	case a.Got == nil && c.orphans[len(c.orphans)-1].token != e.Token: // that is no new one
	case a.Got == nil, a.Want != nil && a.Got.N == a.Want.N:
		return "orphan"
	case a.Want != nil:
		return "lane-end"
	case len(c.orphans) < c.o.MaxLane && !slices.ContainsFunc(c.orphans, twice):
		return "held-grant"
	}
	return Sentences[e.Kind].Rule
}

// Sentences say what each kind of entry means: a subject, and what it is. Words in capitals stand for what differs. An
// entry that is missing has a sentence too. The rule is the one that usually asks for it.
var Sentences = [...]struct{ Rule, Subject, Is, Missing string }{
	demux.EntryClock:        {"clock", "its clock", "shows N ns", ""},
	demux.EntryHeld:         {"held-grant", "the held grant of LOCK with TOKEN", "ends AFTER", "is forgotten"},
	demux.EntryHighWater:    {"held-grant", "the mark", "is TOKEN", ""},
	demux.EntryOrphan:       {"lane", "the client's own release of TOKEN", "is WRITTEN, and ends AFTER", "is missing"},
	demux.EntryJoined:       {"one-release", "the REQUEST", "waits for the release of TOKEN of LOCK", "is settled"},
	demux.EntryStage:        {"sent-per-frame", "the REQUEST", "is STAGE", "SETTLED"},
	demux.EntryQueueHead:    {"unsent-moves", "the next acquire to send", "is the REQUEST", "is missing"},
	demux.EntryConnState:    {"generations", "CONN", "is STATE", "is over"},
	demux.EntryProven:       {"proven", "CONN", "is PROVEN", "is over"},
	demux.EntryPartialFrame: {"rest-dropped", "the beginning of the next line", "is BYTES", "is missing"},
	demux.EntryHint:         {"one-hint", "the leader hint", "is NODE", ""},
	demux.EntryNextAddr:     {"one-hint", "the node to dial without a hint", "is NODE", ""},
	demux.EntryFailures:     {"proven", "the number of failed connections since the last good one", "is N", ""},
	demux.EntryDialAfter:    {"pacing", "the next dial", "is allowed AFTER", ""},
	demux.EntryProbationEnd: {"probation", "the end of the probation of CONN", "is AFTER", "is missing"},
	demux.EntryDeadline:     {"deadline", "the deadline of the REQUEST", "is AFTER", "is missing"},
}

// WaitsFor is what the specification waits for until an instant.
func (p *Lockstep) WaitsFor(at demux.Time) (what demux.Entry) {
	p.spec.Entries(func(e demux.Entry) {
		if e.N == int64(at) && (e.Kind == demux.EntryOrphan || e.Kind >= demux.EntryDialAfter) {
			what = e
		}
	})
	return what
}
