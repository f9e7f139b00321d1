package timeline

import (
	"regexp"
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// This file decides what a reader sees by default: which events, and how much of each.

// shortRunEvents is the number of events, not counting details, up to which a run omits only its routine events.
const shortRunEvents = 200

// markShown sets Event.Shown and Timeline.IsLong. The fate of every message must be known.
func (r *Recorder) markShown() {
	t := &r.timeline
	t.IsLong = r.index.count > shortRunEvents || t.Run.Excerpt != nil
	for i := range t.Events {
		switch e := &t.Events[i]; {
		case e.IsEvidence:
			e.Shown = true
		case e.N == 0, t.IsLong:
			e.Shown = e.Causal && !r.isRoutine(e)
		default:
			e.Shown = !r.isRoutine(e)
		}
	}
}

// isRoutine reports whether e is a step that every request or connection goes through when nothing goes wrong.
func (r *Recorder) isRoutine(e *Event) bool {
	switch raw := &e.raw; raw.Kind {
	case trace.ConnOpened, trace.AcquireQueued:
		return true
	case trace.LeaderChanged:
		return raw.Step == 0 // The cluster's first leader is not a change.
	case trace.FaultInjected:
		return r.repeatsNodeFault(e)
	case trace.FrameSent:
		return !raw.Assumed
	case trace.RequestRead:
		return !raw.Unfinished
	case trace.ReplyWritten:
		return r.arrivesUnaltered(e)
	case trace.FrameWritten, trace.ReplyRead:
		return raw.LeaderCheck && r.arrivesUnaltered(e) && r.isInHandshake(e)
	}
	return false
}

// repeatsNodeFault reports whether e only reminds the reader, at a dial, of a broken node whose fault is already shown.
func (r *Recorder) repeatsNodeFault(e *Event) bool {
	if e.Connection == 0 || !e.raw.Fault.In(fault.BrokenNodes) {
		return false
	}
	n := r.findLast(e.N-1, func(o *trace.Event) bool {
		return o.Fault == e.raw.Fault && o.Node == e.raw.Node && o.Conn == 0
	})
	return n > 0 && r.event(n).Shown
}

// arrivesUnaltered reports whether the message that e writes or reads is genuine, and reaches its reader.
func (r *Recorder) arrivesUnaltered(e *Event) bool {
	if e.Message == 0 {
		return false
	}
	m := &r.timeline.Messages[e.Message-1]
	return m.Fate == Read && m.Origin == "" && len(r.event(m.Sent).raw.Data) == 0
}

// isInHandshake reports whether e's message is the first request, or the first reply, since its connection was dialed.
func (r *Recorder) isInHandshake(e *Event) bool {
	c := &r.timeline.Connections[e.Connection-1]
	return c.Dialled > 0 && c.stream(e.raw.Kind == trace.FrameWritten).spans[0].message == e.Message
}

// setBriefs sets Event.Brief for the numbered events.
func (r *Recorder) setBriefs() {
	var up []connKey // the connections that were dialed and have not yet closed or ended
	for n := 1; n <= r.index.count; n++ {
		e := r.event(n)
		if e.Kind == kindWant {
			e.Brief = "by now, the client should have acted" // Run.Explanation describes the missing action.
			continue
		}

		brief, conn := e.raw, connKeyOf(&e.raw)
		switch brief.Kind {
		case trace.DialStarted:
			up = append(up, conn)
		case trace.ConnClosed, trace.ConnEnded:
			up = slices.DeleteFunc(up, func(c connKey) bool { return c == conn })
		case trace.ClientCrashed:
			up = slices.DeleteFunc(up, func(c connKey) bool { return c.client == conn.client })
		case trace.FrameWritten, trace.ReplyRead:
			isOther := func(c connKey) bool { return c.client == conn.client && c != conn }
			if slices.Contains(up, conn) && !slices.ContainsFunc(up, isOther) {
				brief.Conn = 0
			}
		}
		isPassedOn := brief.Frame == wire.OpAcquire && brief.Kind == trace.FrameWritten && r.hasCallersTerms(e)
		if isPassedOn || brief.Frame == wire.OpAcquire && brief.Kind != trace.FrameWritten {
			brief.Lease = 0 // If Lease is 0, String omits both the lease and the wait.
		}
		e.Brief = r.abridge(brief.String()) + e.suffix
		if isPassedOn {
			r.omitIdleTerms(r.event(r.findCall(e.N, e.raw.Client, e.raw.Op)))
		}
	}
}

var mentionsTerms = regexp.MustCompile(`\b(wait|lease|timed?[- ]out)`)

// omitIdleTerms removes the wait and the lease from the Brief of a call that was written with them, if they cannot
// matter: the run ends before either can run out, and its failure is not about them.
func (r *Recorder) omitIdleTerms(call *Event) {
	run := &r.timeline.Run
	shortest := trace.Time(min(call.Wait, call.Lease)) * trace.Millisecond
	isCited := call.IsEvidence || mentionsTerms.MatchString(strings.Join(run.Explanation, " ")+" "+run.Statement)
	if !isCited && r.now-call.raw.At < shortest {
		call.Brief = strings.Replace(call.Brief, call.raw.CallTermsText(), "", 1)
	}
}

// hasCallersTerms reports whether the acquire that e writes has its caller's wait and lease, rounded up to seconds.
func (r *Recorder) hasCallersTerms(e *Event) bool {
	n := r.findCall(e.N, e.raw.Client, e.raw.Op)
	if n == 0 {
		return false
	}
	roundUp := func(ms uint32) uint32 { return max(1, (ms+999)/1000) * 1000 }
	call := &r.event(n).raw
	return e.raw.Wait == roundUp(call.Wait) && e.raw.Lease == roundUp(call.Lease)
}

// abridge removes "of client 0" from a sentence if the run has only one client.
func (r *Recorder) abridge(sentence string) string {
	if r.header.Clients > 1 {
		return sentence
	}
	return strings.ReplaceAll(sentence, " of client 0", "")
}
