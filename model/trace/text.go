package trace

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/fault"
)

// IsDetail reports whether e is routine enough to omit from a trace summary. Routine events include timers, step
// boundaries, raw reads and writes, successful handshakes, keep-alives, faults marked Quiet, and FrameSent events for
// leader checks. A write that ends mid-frame is always shown, as is a frame that was altered by a fault.
func (e *Event) IsDetail() bool {
	switch e.Kind {
	case WriteStarted:
		return len(e.Word) == 0
	case ReplyWritten:
		if len(e.Data) > 0 {
			return false
		}
	case TimerFired, StepEnded, BytesReceived, BytesWritten, BytesArrived, BytesInFlight,
		ReplyForged, FaultsBegan, RunEnded:
		return true
	case ClientLogged: // Adding log output to a client must not renumber the other events.
		return true
	case FaultInjected:
		return e.Fault.Row().Quiet
	case WriteEnded:
		return !e.Failed
	case FrameSent:
		if e.LeaderCheck {
			return true
		}
	}
	return e.Frame == wire.OpChallenge || e.Frame == wire.OpDigest || e.Frame == wire.OpAccepted ||
		e.Frame == wire.OpKeepAlive
}

// String describes the event in one human-readable sentence. If the event reports a fault, the fault's name follows in
// parentheses. The wording is not stable and should not be parsed.
func (e *Event) String() string {
	if e.Fault != fault.None {
		return e.sentence() + " (" + e.Fault.String() + ")"
	}
	return e.sentence()
}

func (e *Event) sentence() string {
	switch {
	case e.Kind.OfCaller():
		return e.callSentence()
	case e.Kind.OfClient() || e.Kind == GrantOrphaned:
		return e.clientSentence()
	case e.Kind == ClientLogged:
		return LogLine{Client: e.Client, Text: string(e.Data)}.String()
	case e.Kind == BytesInFlight:
		return e.connText() + ofClient(e.Client) + " has " + sizeText(e.Size) + " in flight"
	case e.Kind == PartitionBegan || e.Kind == PartitionEnded:
		return e.partitionSentence()
	case e.Kind == LeaderChanged && e.Node == None:
		return "there is no leader"
	case e.Kind.OfServer() || e.Kind == ReplyWritten || e.Kind == BytesArrived:
		return fmt.Sprintf("node %d %s", e.Node, e.nodeAction())
	}
	return e.faultSentence()
}

// ofClient returns the suffix " of client N", or "" if client is None.
func ofClient(client int16) string {
	if client == None {
		return ""
	}
	return fmt.Sprint(" of client ", client)
}

func (e *Event) callSentence() string {
	caller := CallerText(e.Client, e.Op)
	switch e.Kind {
	case AcquireCalled:
		lock := "lock " + KeyText(e.Key)
		if e.Fault == fault.BadArgument {
			lock = fmt.Sprintf("key %s (%s)", Quote(e.Word), sizeText(len(e.Word)))
		}
		text := caller + " calls acquire: " + lock + e.CallTermsText()
		if e.Deadline > 0 {
			text += ", deadline in " + Span(e.Deadline)
		}
		if e.Promised {
			text += ", promising to release it"
		}
		return text + e.oddityText()
	case ReleaseCalled:
		text := fmt.Sprintf("%s calls release: lock %s, token %d", caller, KeyText(e.Key), e.Token)
		if _, part := CallerOf(e.Op); part != PartRelease {
			text += " (its " + PartText(e.Op) + ")"
		}
		if e.Promised {
			text += ", as promised"
		}
		return text + e.oddityText()
	case CancelCalled:
		return caller + " cancels its " + PartText(e.Op)
	case CloseCalled:
		if e.Deadline > 0 {
			return "Close is called on " + caller + ", deadline in " + Span(e.Deadline)
		}
		return "Close is called on " + caller
	case CloseRepeated:
		return "Close is called again on " + caller
	case OutcomeReached:
		return "the " + OperationText(e.Client, e.Op) + " ends: " + e.outcomeText()
	}
	return ""
}

// oddityText returns a suffix that says what is deliberately unusual about a call, or "".
func (e *Event) oddityText() string {
	switch e.Fault {
	case fault.DoneContext:
		return ", with a context that is already done"
	case fault.BadArgument:
		return ", which is invalid on purpose"
	}
	return ""
}

func (e *Event) clientSentence() string {
	client := fmt.Sprint("client ", e.Client)
	conn := e.connText()
	switch e.Kind {
	case DialStarted:
		if e.Node == None {
			return fmt.Sprintf("%s dials %s, which is not configured: %s", client, Quote(e.Word), conn)
		}
		if len(e.Word) > 0 && string(e.Word) != fmt.Sprintf("n%d:1", e.Node) {
			return fmt.Sprintf("%s dials node %d at %s: %s", client, e.Node, escape(e.Word), conn)
		}
		return fmt.Sprintf("%s dials node %d: %s", client, e.Node, conn)
	case FrameWritten:
		return client + " writes " + e.frameText() + e.onText() + e.forText()
	case WriteStarted:
		text := fmt.Sprintf("%s starts a write of %s on %s", client, sizeText(e.Size), conn)
		if len(e.Word) > 0 {
			text += ", which ends in the incomplete frame " + Quote(e.Word)
		}
		return text
	case ConnClosed:
		if e.HalfClose {
			return client + " half-closes " + conn + ", which counts as a close (see Limits in sim/drivers/README.md)"
		}
		if e.Reason == "" {
			return client + " closes " + conn
		}
		return fmt.Sprintf("%s closes %s (%s)", client, conn, e.Reason)
	case ReleaseEnded:
		return fmt.Sprintf("%s's background release of token %d of lock %s ends: %s",
			client, e.Token, KeyText(e.Key), e.outcomeText())
	case ConnOpened:
		return conn + ofClient(e.Client) + " is open"
	case FrameSent:
		if e.Assumed {
			return client + " must assume that " + e.frameText() + " was sent"
		}
		return client + " learns that a byte of " + e.frameText() + " was sent"
	case FrameUnsent:
		return client + " learns that no byte of " + e.frameText() + " was sent"
	case WriteEnded:
		verb := "ends"
		if e.Failed {
			verb = "fails"
		}
		return fmt.Sprintf("%s's write on %s %s after %s", client, conn, verb, sizeText(e.Size))
	case ReadWhilePreempted:
		return client + " reads from " + conn + " while one of its threads is still preempted"
	case InputBlocked:
		return client + " blocks in a send on " + conn + ", in the thread that reads its calls"
	case BytesReceived:
		what := sizeText(len(e.Data))
		if e.Partial {
			what += ", ending mid-frame,"
		}
		return client + " receives " + what + " on " + conn
	case ReplyRead:
		if e.Buffered {
			return e.frameText() + " arrives at " + client + e.onText()
		}
		return client + " reads " + e.frameText() + e.onText()
	case ConnEnded:
		if e.Failed {
			return conn + ofClient(e.Client) + " was refused or reset"
		}
		return conn + ofClient(e.Client) + " has ended"
	case TimerFired:
		return client + "'s timer fires"
	case StepEnded:
		if e.Timer == Never {
			return client + " needs no timer"
		}
		return client + " sets its timer to " + Seconds(e.Timer) + " s on its clock"
	default: // GrantOrphaned
		return fmt.Sprintf("%s decides to release token %d of lock %s on its own, as an orphan",
			client, e.Token, KeyText(e.Key))
	}
}

// nodeAction describes a server event, omitting the leading "node N".
func (e *Event) nodeAction() string {
	conn := e.connText() + ofClient(e.Client)
	key := KeyText(e.Key)
	owner := cmp.Or(e.OwnerText(), "unknown")
	token := fmt.Sprint(e.Token)

	switch e.Kind {
	case BytesArrived:
		return fmt.Sprintf("receives %d bytes on %s", e.Size, conn)
	case RequestRead:
		if e.Unfinished {
			return "executes " + e.frameText() + " on " + conn + ", even though the frame was truncated"
		}
		return "reads " + e.frameText() + " on " + conn
	case MalformedRead:
		return "reads a malformed frame on " + conn
	case BytesWritten:
		return fmt.Sprintf("starts a write of %s on %s", sizeText(len(e.Data)), conn)
	case ReplyWritten:
		if len(e.Data) > 0 {
			return "writes " + e.frameText() + " on " + conn + ", as " + Quote(e.Data)
		}
		return "writes " + e.frameText() + " on " + conn
	case ReplyForged:
		return "forges or replaces " + e.frameText() + " on " + conn
	case AcquireQueued:
		return "queues owner " + owner + " for lock " + key
	case LockGranted:
		return fmt.Sprintf("grants lock %s to owner %s: token %s, lease %d ms", key, owner, token, e.Lease)
	case AcquireRegranted:
		return "repeats the grant of lock " + key + " to owner " + owner + ": token " + token
	case LockFreed:
		if e.Released {
			return "frees lock " + key + ": token " + token + " was released"
		}
		return "frees lock " + key + ": the lease for token " + token + " expired"
	case AcquireDenied:
		why := "its wait timed out"
		if e.Frame == wire.OpBusy {
			why = "the server is busy"
		}
		return "denies lock " + key + " to owner " + owner + ": " + why
	case GrantNotFound:
		return "finds no grant of lock " + key + " with token " + token
	case LeaderChanged:
		return "becomes the leader"
	case NodeSteppedDown:
		return "steps down"
	case NodeCrashed:
		return "crashes"
	default: // NodeRestarted
		return "restarts"
	}
}

func (e *Event) partitionSentence() string {
	from, to := fmt.Sprint("node ", e.Node), fmt.Sprint("client ", e.Client)
	if e.ToNode {
		from, to = to, from
	}
	if e.Kind == PartitionEnded {
		return "the partition ends: traffic from " + from + " reaches " + to + " again"
	}
	return "a partition holds back traffic from " + from + " to " + to
}

func (e *Event) faultSentence() string {
	process := fmt.Sprint("client ", e.Client)
	if e.Client == None {
		process = fmt.Sprint("node ", e.Node)
	}

	switch e.Kind {
	case ClientCrashed:
		return process + " crashes and restarts"
	case ClientStopped:
		return process + " exits"
	case ProcessPaused:
		return process + " pauses for " + Span(e.Pause)
	case ProcessResumed:
		return process + " resumes"
	case ClockJumped:
		return process + "'s clock jumps by " + Span(e.Jump)
	case FaultInjected:
		where := e.onText()
		if e.Client != None || e.Node != None {
			where += " of " + process
		}
		if span := e.Pause + e.Jump; span != 0 {
			where += ", " + Span(span)
		}
		if e.Fault == fault.Switch {
			return fmt.Sprintf("fault%s: %s before %s", where, e.Fault.Row().Text, e.Word)
		}
		return fmt.Sprintf("fault%s: %s", where, e.Fault.Row().Text)
	case BytesLost:
		direction := "to"
		if e.ToNode {
			direction = "by"
		}
		return fmt.Sprintf("%s loses the last %s sent %s %s, and all later data",
			e.connText(), sizeText(e.Size), direction, process)
	case FaultsBegan:
		return "a fault burst begins"
	case FaultsEnded:
		return "the fault burst ends: the network and server are healthy again"
	default: // RunEnded
		return "the cluster is quiescent"
	}
}

func (e *Event) connText() string { return fmt.Sprint("connection ", e.Conn) }

// onText returns the suffix " on connection N", or "" if the event has no connection.
func (e *Event) onText() string {
	if e.Conn == 0 {
		return ""
	}
	return " on " + e.connText()
}

// outcomeText describes the outcome of an OutcomeReached event, with its token, lease or cause.
func (e *Event) outcomeText() string {
	switch {
	case e.Outcome == Granted && e.Valid > 0:
		return fmt.Sprintf("granted, token %d, valid for %s", e.Token, Span(e.Valid))
	case e.Outcome == Granted:
		return fmt.Sprintf("granted, token %d, lease %d ms", e.Token, e.Lease)
	case e.Cause != CauseNone:
		return fmt.Sprintf("%v (%v)", e.Outcome, e.Cause)
	}
	return e.Outcome.String()
}

// KeyText returns a short name for a key index: "a" to "z", then "key26" and so on. None is "unknown".
func KeyText(key int16) string {
	if key == None {
		return "unknown"
	}
	if key > 'z'-'a' {
		return fmt.Sprintf("key%d", key)
	}
	return string(rune('a' + key))
}

// forText returns a suffix identifying the caller that a request was written for.
func (e *Event) forText() string {
	switch {
	case e.Frame != wire.OpAcquire && e.Frame != wire.OpRelease || e.LeaderCheck:
		return ""
	case e.Op == 0 && (e.Frame == wire.OpAcquire || e.Key == None):
		return ", which matches no open call"
	case e.Op == 0: // a client may release an orphan on its own
		return ", for no caller"
	}
	caller, _ := CallerOf(e.Op)
	return fmt.Sprintf(", for caller %d", caller)
}

// Label summarizes the event's frame, such as "granted a, token 7, owner 3".
func (e *Event) Label() string { return e.messageText(", token ", false) }

// BriefLabel is like Label, but writes a token as "#7".
func (e *Event) BriefLabel() string { return e.messageText(" #", false) }

// messageText formats the event's frame. An acquire's wait and lease are included only if withTerms is true.
func (e *Event) messageText(tokenPrefix string, withTerms bool) string {
	word := escape(e.Word)
	const placeholder = "%" // replaced with word below, so that Describe does not escape it a second time
	m := wire.Message{
		Op:    e.Frame,
		Wait:  uint16(e.Wait / 1000),
		Lease: uint16(e.Lease / 1000),
		Owner: e.Owner.N,
		Token: e.Token,
		Key:   []byte(KeyText(e.Key)),
		Text:  []byte(placeholder),
	}
	switch {
	case e.WrongDigest:
		return "a wrong digest"
	case e.Frame == wire.OpNone:
		return "a malformed frame"
	case e.Frame == wire.OpChallenge && word != "":
		return "challenge, nonce " + word
	case e.Frame == wire.OpError: // Simulated error codes are not secret; rule redact covers only client logs.
		return "error " + word
	case e.LeaderCheck:
		m.Key = []byte(wire.LeaderCheckKey)
		m.Token = wire.LeaderCheckToken
	case e.Key == None && word != "": // The prefix keeps the key from being mistaken for a lock's short name.
		m.Key = []byte("unknown key " + placeholder)
	}

	text := m.Describe(func(field string, n uint64) string {
		switch {
		case field == "token":
			return fmt.Sprint(tokenPrefix, n)
		case e.Owner.Client != None:
			return fmt.Sprint(", owner ", n)
		}
		return ""
	}, withTerms)
	return strings.Replace(text, placeholder, word, 1)
}

// frameText returns the event's frame in quotes with all the fields that are set, or a description if the frame is
// malformed.
func (e *Event) frameText() string {
	switch {
	case e.Frame == wire.OpNone && len(e.Word) > 0:
		return e.Label() + " " + Quote(e.Word)
	case e.Frame == wire.OpNone:
		return e.Label()
	}
	text := e.messageText(", token ", e.Lease != 0)
	if e.ID != 0 {
		text += fmt.Sprint(", id ", e.ID)
	}
	return `"` + text + `"`
}

func sizeText(n int) string {
	if n == 1 {
		return "1 byte"
	}
	return fmt.Sprintf("%d bytes", n)
}

// quotedMax is the maximum number of bytes that Quote shows. Parsers never need more bytes than this to detect an
// invalid frame, so a quoted frame always includes the offending byte.
const quotedMax = 256

// Quote returns data in double quotes, using Go escape sequences for spaces and for bytes that are not printable ASCII.
// A run of 12 or more identical bytes is abbreviated, as in "x{×190}". Data longer than 256 bytes is truncated and
// followed by its total length.
func Quote(data []byte) string { return `"` + escape(data) + `"` }

// escape is Quote without the quotes.
func escape(data []byte) string {
	var b strings.Builder
	for rest := data[:min(len(data), quotedMax)]; len(rest) > 0; {
		if rest[0] == ' ' { // Literal spaces could be lost to line wrapping or collapsed in HTML.
			b.WriteString(`\x20`)
		} else {
			quoted := strconv.Quote(string(rest[:1]))
			b.WriteString(quoted[1 : len(quoted)-1])
		}

		run := 1
		for run < len(rest) && rest[run] == rest[0] {
			run++
		}
		if run < 12 {
			run = 1
		} else {
			fmt.Fprintf(&b, "{×%d}", run)
		}
		rest = rest[run:]
	}
	if len(data) > quotedMax {
		fmt.Fprintf(&b, "…(%d bytes total)", len(data))
	}
	return b.String()
}

// OwnerText returns the owner's ID in decimal, or "" if the event has none.
func (e *Event) OwnerText() string {
	if e.Owner.Client == None {
		return ""
	}
	return fmt.Sprint(e.Owner.N)
}

// CallTermsText returns the part of an [AcquireCalled] event's text that gives the wait and the lease.
func (e *Event) CallTermsText() string {
	return fmt.Sprintf(", wait %d ms, lease %d ms", e.Wait, e.Lease)
}
