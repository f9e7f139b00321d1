package cluster

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
	"ticketing/sim/internal/reference"
)

// Judges that know what a core was given and what it asked for say it in the words of the events.

// EffectText says what an effect of client c does.
func (w *Cluster) EffectText(c int, e *demux.Effect) string {
	v := w.clients.begin(trace.ConnClosed, c)
	v.Conn, v.Reason = trace.ConnID(e.Gen), trace.Reason(e.Reason)
	switch e.Kind {
	case demux.EffectDial:
		v.Kind, v.Node = trace.DialStarted, int16(e.Addr)
	case demux.EffectComplete:
		v.Kind = trace.OutcomeReached
		setOutcome(v, e)
		v.Op = w.env.traceOp(e.Op)
	case demux.EffectWrite:
		return w.writeText(c, e)
	}
	if e.Data != nil {
		return fmt.Sprintf("%v, and the reply names %s, which is not configured", v, trace.Shorten(string(e.Data)))
	}
	return v.String()
}

func (w *Cluster) writeText(c int, e *demux.Effect) string {
	var frames []string
	for at := 0; at < len(e.Data); {
		v := w.clients.begin(trace.FrameWritten, c)
		v.Conn = trace.ConnID(e.Gen)
		at += w.clients.readRequest(v, e.Data[at:])
		if !v.IsDetail() || at == len(e.Data) {
			frames = append(frames, v.String())
		}
	}
	return strings.Join(frames, "; ")
}

// InFlight calls yield with the connections that have bytes on their way to a node or to its client, and how many.
func (w *Cluster) InFlight(yield func(client int16, life uint8, conn trace.ConnID, toNode bool, bytes int)) {
	for i, d := range w.clients.dialers {
		for _, side := range [...]network.Side{network.Dialer, network.Acceptor} {
			if n := w.net.InFlight(network.Conn(i), side); n > 0 {
				yield(d.client, d.life, d.gen, side == network.Dialer, n)
			}
		}
	}
}

// WaitText says until when client c waits.
func (w *Cluster) WaitText(c int, until demux.Time) string {
	if until == demux.Never {
		return fmt.Sprintf("client %d sets no timer", c)
	}
	return fmt.Sprintf("client %d sets a timer for %s", c, trace.Span(clock.Time(until-w.clients.local(c))))
}

// InputText says what client c was given.
func (w *Cluster) InputText(c int, in *demux.Input) string {
	v := w.clients.begin(inputKinds[in.Kind], c)
	v.Conn, v.Op, v.Token, v.Wait, v.Lease = trace.ConnID(in.Gen), w.env.traceOp(in.Op), in.Token, in.Wait, in.Lease
	v.Data, v.Size, v.Failed = in.Data, in.N, in.Failed
	v.Key = w.env.keyOf([]byte(in.Key))
	return v.String()
}

// ApartText says what client c remembers, and what the specification does.
func (w *Cluster) ApartText(c int, a *reference.StateDiff) string {
	does, asked := w.EntryText(c, cmp.Or(a.Got, a.Want)), w.EntryText(c, cmp.Or(a.Want, a.Got))
	if cmp.Or(a.Got, a.Want).Kind == demux.EntryClock {
		does, asked = "its clock goes back by "+trace.Span(clock.Time(a.Want.N-a.Got.N)), "its clock never goes back"
	} else if a.Duplicate {
		number := "the number of the client's own releases of token " + trace.NumberText(a.Got.Token)
		does, asked = number+" is 2", number+" is 1"
	} else if a.Got == nil {
		does = w.entryText(c, a.Want, sentences[a.Want.Kind].Missing)
	} else if a.Want == nil {
		asked = w.entryText(c, a.Got, sentences[a.Got.Kind].Missing)
	}
	brief, _, _ := strings.Cut(does, ", and")
	if short, _, _ := strings.Cut(asked, ", and"); short != brief { // until when does not matter
		does, asked = brief, short
	}
	if a.Grace > 0 {
		asked += fmt.Sprintf(" (wait %s + grace %s)", trace.Span(clock.Time(a.Wait)), trace.Span(clock.Time(a.Grace)))
	}
	return fmt.Sprintf("client %d: %s; specification: %s", c, does, asked)
}

// EntryText is the sentence for something that client c remembers.
func (w *Cluster) EntryText(c int, e *demux.Entry) string {
	return w.entryText(c, e, sentences[e.Kind].Is)
}

func (w *Cluster) entryText(c int, e *demux.Entry, is string) string {
	n, node, after, conn := int(e.N), "empty", "now", "connection "+trace.NumberText(uint64(e.Gen))
	pick := func(names ...string) string { return names[min(max(n, 0), len(names)-1)] }
	if n >= 0 {
		node = fmt.Sprintf("node %d", n)
	}
	switch ahead := demux.Time(e.N) - w.clients.local(c); {
	case ahead > demux.Never/2:
		after = "never"
	case ahead > 0:
		after = "in " + trace.Span(clock.Time(ahead))
	}
	written := "queued for sending"
	if e.Gen != 0 {
		written = "written on " + conn
	}
	request := "release of token " + trace.NumberText(e.Token)
	switch {
	case e.Op != 0:
		request = trace.OperationText(int16(c), w.env.traceOp(e.Op))
	case e.Token == 0 && e.Gen != 0:
		request = "work of " + conn // a dial or a write
	}
	return strings.NewReplacer("REQUEST", request, "AFTER", after, "NODE", node, "CONN", conn,
		"STAGE", pick(written, "being written on "+conn, "sent on "+conn), "WRITTEN", written,
		"STATE", pick("", "being dialled", "open", "closed"),
		"PROVEN", pick("not proven good", "proven good"), "TOKEN", "token "+trace.NumberText(e.Token),
		"LOCK", "lock "+trace.KeyText(w.env.keyOf([]byte(e.Key))), "BYTES", trace.BytesText([]byte(e.Key)),
		"SETTLED", map[bool]string{true: "has no further request", false: "is settled"}[e.Op == 0],
		"N", strconv.Itoa(n)).Replace(sentences[e.Kind].Subject + " " + is)
}

var inputKinds = [...]trace.Kind{
	demux.InputAcquire: trace.AcquireCalled, demux.InputRelease: trace.ReleaseCalled,
	demux.InputCancel: trace.CancelCalled, demux.InputClose: trace.CloseCalled, demux.InputOpened: trace.ConnOpened,
	demux.InputReceived: trace.BytesReceived, demux.InputWrote: trace.WriteEnded, demux.InputClosed: trace.ConnEnded,
	demux.InputTick: trace.TimerFired,
}

// sentences say what each kind of entry means: a subject, and what it is. Words in capitals stand for what differs. An
// entry that is missing has a sentence too.
var sentences = [...]struct{ Subject, Is, Missing string }{
	demux.EntryClock:        {"its clock", "shows N ns", ""},
	demux.EntryHeld:         {"the held grant of LOCK with TOKEN", "ends AFTER", "is forgotten"},
	demux.EntryHighWater:    {"the mark", "is TOKEN", ""},
	demux.EntryOrphan:       {"the client's own release of TOKEN", "is WRITTEN, and ends AFTER", "is missing"},
	demux.EntryJoined:       {"the REQUEST", "waits for the release of TOKEN of LOCK", "is settled"},
	demux.EntryStage:        {"the REQUEST", "is STAGE", "SETTLED"},
	demux.EntryQueueHead:    {"the next acquire to send", "is the REQUEST", "is missing"},
	demux.EntryConnState:    {"CONN", "is STATE", "is over"},
	demux.EntryProven:       {"CONN", "is PROVEN", "is over"},
	demux.EntryPartialFrame: {"the beginning of the next line", "is BYTES", "is missing"},
	demux.EntryHint:         {"the leader hint", "is NODE", ""},
	demux.EntryNextAddr:     {"the node to dial without a hint", "is NODE", ""},
	demux.EntryFailures:     {"the number of failed connections since the last good one", "is N", ""},
	demux.EntryDialAfter:    {"the next dial", "is allowed AFTER", ""},
	demux.EntryProbationEnd: {"the end of the probation of CONN", "is AFTER", "is missing"},
	demux.EntryDeadline:     {"the deadline of the REQUEST", "is AFTER", "is missing"},
}
