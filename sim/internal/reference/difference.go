package reference

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	rules "ticketing/model/rule"

	"ticketing/client/demux"
)

// Divergence is the first step in which a client did something else than the protocol asks for.
type Divergence struct {
	Step    int // from 1
	Now     demux.Time
	Input   demux.Input
	Extra   []demux.Effect // by the client, and not asked for
	Missing []demux.Effect // for by the protocol, and not done
	Rule    rules.Rule     // that the client does not follow
	// Without effects the client waits until Wait, and the protocol asks for an earlier time, WaitMax at most. If the
	// client dials too early, WaitMax is the time of that dial.
	Wait, WaitMax demux.Time
	State         *StateDiff // what the client remembers wrongly, if it did nothing wrong yet
}

// String is the difference in a few lines.
func (d *Divergence) String() string {
	var did, asked []string
	for _, e := range d.Extra {
		did = append(did, FormatEffect(e, nil))
	}
	for _, e := range d.Missing {
		asked = append(asked, FormatEffect(e, nil))
	}
	if d.State != nil {
		did = []string{fmt.Sprintf("remembers %+v, and not %+v", d.State.Got, d.State.Want)}
	} else if len(did)+len(asked) == 0 {
		did, asked = []string{"wait until " + formatTime(d.Wait)}, []string{"wait until " + formatTime(d.WaitMax)}
	}
	return fmt.Sprintf("rule %s: %s\nstep %d, client time %v, input: %s\nonly the client did: %s\n"+
		"only the protocol asks for: %s", d.Rule.ID, d.Rule.Text, d.Step, time.Duration(d.Now), FormatInput(&d.Input),
		strings.Join(did, "; "), strings.Join(asked, "; "))
}

// difference describes the step that was just taken, after which the client waits until at.
func (p *Lockstep) difference(in *demux.Input, done []demux.Effect, at demux.Time) *Divergence {
	asked, rule := p.spec.effects, p.broken(in, done)
	d := &Divergence{Step: p.steps, Now: p.spec.now, Input: *in, Wait: at}
	d.Input.Data = bytes.Clone(in.Data)
	if rule == "" && at > p.spec.now && at <= p.spec.Deadline() {
		d.State = p.StateDiff()
		d.Rule = rules.Find(d.State.Rule)
		return d
	}
	if rule == "" { // the client wakes too late, or at an instant that has passed
		d.WaitMax, rule = p.spec.wake()
		rule = cmp.Or(rule, "deadline")
	} else if d.Extra, d.Missing = without(done, asked), without(asked, done); len(d.Extra)+len(d.Missing) == 0 {
		d.Extra, d.Missing = without(done, nil), without(asked, nil) // an effect is repeated, or the order is another
	}
	if len(d.Extra) > 0 && len(d.Missing) == 0 && rule == "pacing" {
		if at, why := p.spec.wake(); why == rule {
			d.WaitMax = at
		}
	}
	d.Rule = rules.Find(rule)
	return d
}

// without returns copies of the effects that are not among others. Of a write, only the frames are left that the others
// do not write.
func without(effects, others []demux.Effect) (left []demux.Effect) {
	written := frames(others)
	for i := range effects {
		e := effects[i]
		if contains(others, &e) {
			continue
		}
		data := e.Data
		e.Data = nil
		for line := range bytes.Lines(data) {
			if at := slices.Index(written, string(line)); e.Kind == demux.EffectWrite && at >= 0 {
				written = slices.Delete(written, at, at+1)
				continue
			}
			e.Data = append(e.Data, line...)
		}
		if e.Kind != demux.EffectWrite || len(e.Data) > 0 {
			left = append(left, e)
		}
	}
	return left
}

// broken is the rule that the effects of the client break, or "" if they are right. A write comes last: it follows from
// the other effects.
func (p *Lockstep) broken(in *demux.Input, done []demux.Effect) string {
	if i := slices.IndexFunc(done, p.isInvented); i >= 0 {
		return p.ruleOfInvented(done, i)
	}
	for i := range p.spec.effects {
		switch e := &p.spec.effects[i]; {
		case e.Kind == demux.EffectWrite || contains(done, e):
		case e.Kind == demux.EffectDial && slices.ContainsFunc(done, isDial):
			numbered := func(other demux.Effect) bool { return isDial(other) && other.Gen == e.Gen }
			if !slices.ContainsFunc(done, numbered) || in.Kind == demux.InputReceived && p.spec.reply == OpNone {
				return "generations" // the number is wrong, or these bytes do not count
			}
			return "one-hint"
		case e.Outcome == demux.NotSent && outcome(done, e.Op) == demux.Indeterminate:
			return "not-sent"
		case e.Outcome == demux.Granted && outcome(done, e.Op) == demux.Granted:
			return "lease-start"
		case slices.Contains(answers, e.Outcome) && p.spec.rules[i] != "grant-wins" && p.ignoresReply(e.Op, done):
			return p.spec.found
		case p.spec.ruling == "sent-per-frame" && p.spec.rules[i] != "torn-stream" && in.Kind != demux.InputTick &&
			(outcome(done, e.Op) == e.Outcome || p.takesForUnsent(e.Op, done)):
			return p.spec.ruling
		case e.Outcome == demux.Indeterminate && e.Tries == 0 && p.takesForUnsent(e.Op, done) &&
			(p.spec.rules[i] == "deadline" || outcome(done, e.Op) == demux.OutcomeNone):
			return "no-resend" // the frame of this acquire was sent
		default:
			return p.spec.rules[i]
		}
	}
	for i := range done {
		switch e := &done[i]; {
		case e.Kind == demux.EffectWrite || contains(p.spec.effects, e):
		case e.Outcome == demux.Closed:
			return "shut-down"
		case slices.Contains(ignoring, p.spec.ruling):
			return p.spec.ruling
		case e.Kind == demux.EffectDial:
			return "pacing"
		case e.Reason == demux.ReasonUnmatched:
			return "match"
		case e.Cause == demux.CauseFull:
			return "own-capacity"
		case in.Gen != 0 && in.Gen < p.spec.dials && !slices.ContainsFunc(p.spec.effects, isDial):
			return "generations" // this was about an older connection
		case slices.ContainsFunc(p.spec.acquires, func(a acquire) bool { return a.op == e.Op && a.stage == unsent }):
			return map[demux.Outcome]string{demux.NotSent: "unsent-moves", demux.Indeterminate: "not-sent"}[e.Outcome]
		case e.Kind == demux.EffectClose && p.spec.reply == OpNotFound:
			return "values"
		case len(p.spec.rules) > 0 && p.spec.effects[0].Kind == demux.EffectComplete:
			return p.spec.rules[0] // that is all that the reply, or the end of a request, leads to
		default:
			return p.spec.ruling
		}
	}
	if did, asked := frames(done), frames(p.spec.effects); !slices.Equal(did, asked) {
		return p.spec.brokenByFrames(did, asked)
	}
	if same(done, p.spec.effects, in.Kind) {
		return ""
	}
	return p.spec.ruling // an effect is repeated, or the order is another
}

// takesForUnsent reports whether the client believes that no byte of a request was sent.
func (p *Lockstep) takesForUnsent(op demux.OpID, done []demux.Effect) (unsent bool) {
	p.Entries(func(e demux.Entry) { unsent = unsent || e.Kind == demux.EntryStage && e.Op == op && e.N == 0 })
	return unsent || outcome(done, op) == demux.NotSent
}

// ignoresReply reports whether the client has not found the request that a reply settles.
func (p *Lockstep) ignoresReply(op demux.OpID, done []demux.Effect) bool {
	how, more := outcome(done, op), len(frames(done)) > len(frames(p.spec.effects)) // it sends the request again
	return how == demux.OutcomeNone && !more && !p.takesForUnsent(op, done) ||
		how == demux.Indeterminate && (p.spec.found == "sent-per-frame" || slices.ContainsFunc(done, isClose))
}

// answers are the outcomes that only replies have, in the order of their letters.
var answers = []demux.Outcome{demux.Granted, demux.TimedOut, demux.Busy, demux.Released, demux.NotFound}

// isInvented reports whether an effect settles an operation as only a reply can, and there is no reply to it.
func (p *Lockstep) isInvented(e demux.Effect) bool {
	return slices.Contains(answers, e.Outcome) && !slices.Contains(answers, outcome(p.spec.effects, e.Op))
}

// outcome is how an operation ends, or OutcomeNone.
func outcome(effects []demux.Effect, op demux.OpID) demux.Outcome {
	i := slices.IndexFunc(effects, func(e demux.Effect) bool { return e.Kind == demux.EffectComplete && e.Op == op })
	if i < 0 {
		return demux.OutcomeNone
	}
	return effects[i].Outcome
}

// ruleOfInvented is the rule that a client breaks with an outcome that is invented: by the end of a connection, by a
// frame that is no reply to any request, by a reply to another one, or by one that does not count.
func (p *Lockstep) ruleOfInvented(done []demux.Effect, at int) string {
	e := &done[at]
	letter := "ATBRN"[slices.Index(answers, e.Outcome)]
	follows := bytes.Contains(append([]byte("\n"), p.spec.rest...), []byte{'\n', letter, ' '})
	switch {
	case follows && slices.ContainsFunc(done[:at], isClose):
		return "rest-dropped"
	case e.Outcome == demux.Released && p.spec.reply != OpReleased && !follows:
		return "close-proves-nothing"
	}
	for i, asked := range p.spec.effects {
		ignores := asked.Reason != demux.ReasonUnmatched || follows && !contains(done, &asked)
		if asked.Kind == demux.EffectClose && ignores || p.spec.reply == OpNone && asked.Op == e.Op {
			return p.spec.rules[i]
		}
	}
	return "match"
}

func isDial(e demux.Effect) bool  { return e.Kind == demux.EffectDial }
func isClose(e demux.Effect) bool { return e.Kind == demux.EffectClose }

func formatTime(t demux.Time) string {
	if t == demux.Never {
		return "an input comes"
	}
	return time.Duration(t).String()
}

// FormatEffect writes an effect in one line, without the credential (redact). A dial names its address if addrs is not
// nil, and else the index.
func FormatEffect(e demux.Effect, addrs []string) string {
	switch e.Kind {
	case demux.EffectDial:
		if addrs != nil {
			return fmt.Sprintf("dial %d %s", e.Gen, addrs[e.Addr])
		}
		return fmt.Sprintf("dial %d addr=%d", e.Gen, e.Addr)
	case demux.EffectWrite:
		return fmt.Sprintf("write %d: %s", e.Gen, formatFrames(e.Data))
	case demux.EffectClose:
		if e.Data != nil {
			return fmt.Sprintf("close %d %v to %q", e.Gen, e.Reason, e.Data)
		}
		return fmt.Sprintf("close %d %v", e.Gen, e.Reason)
	case demux.EffectComplete:
		return fmt.Sprintf("complete %d %v%s", e.Op, e.Outcome, formatDetails(e))
	}
	return fmt.Sprintf("effect %d", e.Kind)
}

func formatDetails(e demux.Effect) (s string) {
	if e.Cause != demux.CauseNone {
		s += " " + e.Cause.String()
	}
	if e.Token != 0 || e.Lease != 0 {
		s += fmt.Sprintf(" token=%d lease=%d", e.Token, e.Lease)
	}
	if e.Tries != 0 {
		s += fmt.Sprintf(" tries=%d", e.Tries)
	}
	if e.Resent {
		s += " resent"
	}
	return s
}

func formatFrames(data []byte) string {
	lines := strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "H ") {
			lines[i] = "H 1 <redacted>"
		}
	}
	return strings.Join(lines, " | ")
}

// FormatInput writes an input in one line.
func FormatInput(in *demux.Input) string {
	switch in.Kind {
	case demux.InputAcquire:
		return fmt.Sprintf("acquire %d key=%s wait=%d lease=%d deadline=%d",
			in.Op, in.Key, in.Wait, in.Lease, in.Deadline)
	case demux.InputRelease:
		return fmt.Sprintf("release %d key=%s token=%d", in.Op, in.Key, in.Token)
	case demux.InputReceived:
		return fmt.Sprintf("received %d %q", in.Gen, in.Data)
	case demux.InputWrote:
		return fmt.Sprintf("wrote %d n=%d failed=%v", in.Gen, in.N, in.Failed)
	case demux.InputTick:
		return "tick"
	}
	names := [...]string{demux.InputCancel: "cancel", demux.InputClose: "close", demux.InputOpened: "opened",
		demux.InputClosed: "closed"}
	return fmt.Sprintf("%s %d", names[in.Kind], max(uint64(in.Op), uint64(in.Gen)))
}
