package trace

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// IsDetail reports whether the event says nothing new to a person who reads the others: timers, steps, whole writes and
// reads, and H, which goes before the first request of every connection.
func (e *Event) IsDetail() bool {
	switch e.Kind {
	case TimerFired, StepEnded, WriteStarted, BytesReceived, BytesWritten, BytesArrived, ReplyForged, RunEnded:
		return true
	case WriteEnded:
		return !e.Failed
	}
	return e.Frame == 'H'
}

// words are what the words in capitals stand for.
var words = map[string]func(*Event) string{
	"CALLER":    func(e *Event) string { return CallerText(e.Client, e.Op) },
	"CLIENT":    func(e *Event) string { return fmt.Sprintf("client %d", e.Client) },
	"CONN":      func(e *Event) string { return "connection " + NumberText(uint64(e.Conn)) },
	"DATA":      func(e *Event) string { return BytesText(e.Data) },
	"FAULT":     func(e *Event) string { return fmt.Sprintf("%s (%s)", FaultTexts[e.Fault], e.Fault) },
	"FRAME":     (*Event).frameText,
	"KEY":       func(e *Event) string { return KeyText(e.Key) },
	"LEASE":     func(e *Event) string { return fmt.Sprint(e.Lease) },
	"NODE":      func(e *Event) string { return fmt.Sprintf("node %d", e.Node) },
	"OPERATION": func(e *Event) string { return OperationText(e.Client, e.Op) },
	"OUTCOME":   (*Event).OutcomeText,
	"OWNER":     func(e *Event) string { return e.OwnerText() },
	"PART":      func(e *Event) string { return PartText(e.Op) },
	"REASON":    func(e *Event) string { return e.Reason.String() },
	"SIZE":      func(e *Event) string { return fmt.Sprint(max(e.Size, len(e.Data))) },
	"SPAN":      func(e *Event) string { return Span(e.Pause + e.Jump) },
	"TIMER":     func(e *Event) string { return Seconds(e.Timer) },
	"TOKEN":     func(e *Event) string { return NumberText(e.Token) },
	"WAIT":      func(e *Event) string { return fmt.Sprint(e.Wait) },
}

var capitals = regexp.MustCompile("[A-Z]{2,}")

// String is one sentence that says what happened.
func (e *Event) String() string {
	text := kinds[e.Kind].text
	switch {
	case e.Deadline > 0:
		text += ", deadline in " + Span(e.Deadline)
	case e.Kind == FrameWritten:
		text += e.forText()
	case e.Kind == WriteEnded && e.Failed:
		text = "the write of CLIENT on CONN fails after SIZE bytes"
	case e.Kind == StepEnded && e.Timer == Never:
		text = "CLIENT needs no timer"
	case e.Unfinished:
		text = "NODE executes FRAME on CONN of CLIENT, although the line has no end"
	case e.Released:
		text = "NODE frees lock KEY: token TOKEN was released"
	case e.Kind == AcquireDenied && e.Frame == 'B':
		text = "NODE denies lock KEY to owner OWNER: the service is busy"
	case e.Kind == LeaderChanged && e.Node == None:
		text = "there is no leader"
	case e.Kind == FaultInjected && e.Client == None:
		text = "fault: FAULT"
	case e.ToNode:
		text = "CONN loses the last bytes from CLIENT (SIZE), and all that follow"
	case (e.Kind == ProcessPaused || e.Kind == ProcessResumed || e.Kind == ClockJumped) && e.Client == None:
		text = strings.Replace(text, "CLIENT", "NODE", 1)
	}
	return capitals.ReplaceAllStringFunc(text, func(word string) string { return words[word](e) })
}

// OutcomeText describes the outcome of an OutcomeReached event, with its token, lease or cause.
func (e *Event) OutcomeText() string {
	switch {
	case e.Outcome == Granted:
		return fmt.Sprintf("granted, token %s, lease %d ms", NumberText(e.Token), e.Lease)
	case e.Outcome == NotSent:
		return fmt.Sprintf("not-sent (%v)", e.Cause)
	case e.Resent:
		return fmt.Sprintf("%v, marked as resent", e.Outcome)
	}
	return e.Outcome.String()
}

// KeyText is the short name of a key. Keys of a world differ in their first letter.
func KeyText(key int16) string {
	if key == None {
		return "unknown"
	}
	if key > 'z'-'a' {
		return fmt.Sprintf("key%d", key)
	}
	return string(rune('a' + key))
}

// forText says for whom a request is.
func (e *Event) forText() string {
	switch {
	case e.Frame != 'A' && e.Frame != 'R':
		return ""
	case e.Op == 0:
		return ", for no caller"
	}
	caller, _ := CallerOf(e.Op)
	return fmt.Sprintf(", for caller %d", caller)
}

// Label names the frame of an event in a few words.
func (e *Event) Label() string {
	reply := e.Kind == ReplyRead || e.Kind == ReplyWritten
	key := KeyText(e.Key)
	if e.Key == None && len(e.Word) > 0 {
		key = Shorten(string(e.Word))
	}
	switch {
	case e.Frame == 'A' && !reply:
		return "acquire " + key
	case e.Frame == 'R' && !reply:
		return "release " + key + ", token " + NumberText(e.Token)
	}
	switch e.Frame {
	case 'H':
		return "hello"
	case 'A':
		return "granted " + key + ", token " + NumberText(e.Token)
	case 'T':
		return "timed out " + key
	case 'B':
		return "busy " + key
	case 'R':
		return "released " + key + ", token " + NumberText(e.Token)
	case 'N':
		return "not found " + key + ", token " + NumberText(e.Token)
	case 'M':
		return "moved to " + addressText(string(e.Word))
	case 'L':
		return "the leader is " + addressText(string(e.Word))
	case 'E':
		return "error " + Shorten(string(e.Word))
	}
	return "a malformed line"
}

// addressText names the node with an address, if a world has one.
func addressText(addr string) string {
	if len(addr) == len("n0:1") && addr[0] == 'n' && addr[2:] == ":1" {
		return "node " + addr[1:2]
	}
	return Shorten(addr)
}

// NumberText is the name of a token or a connection. Long ones have their middle left out.
func NumberText(n uint64) string { return shorten(strconv.FormatUint(n, 10), 10, 3, 6) }

// frameText is the label with the owner, and with what else matters where the frame comes from.
func (e *Event) frameText() string {
	if e.Frame == 0 && len(e.Word) > 0 {
		return "a malformed line: " + BytesText(e.Word)
	}
	text := e.Label()
	if e.Frame == 'A' || e.Frame == 'T' || e.Frame == 'B' {
		text += ", owner " + e.OwnerText()
	}
	if e.Frame == 'A' && e.Kind == FrameWritten {
		text += fmt.Sprintf(", wait %d ms", e.Wait)
	}
	if e.Frame == 'A' && (e.Kind == FrameWritten || e.Kind == ReplyRead || e.Kind == ReplyWritten) {
		text += fmt.Sprintf(", lease %d ms", e.Lease)
	}
	return `"` + text + `"`
}

// Shorten leaves out the middle of a name that is too long.
func Shorten(name string) string { return shorten(name, 24, 10, 10) }

// shorten keeps the first and the last bytes if there are more than most.
func shorten(name string, most, first, last int) string {
	if len(name) <= most {
		return name
	}
	return name[:first] + "…" + name[len(name)-last:]
}

// BytesText shows bytes that were sent, shortened and without the credential.
func BytesText(data []byte) string {
	const most = 100
	var b []byte
	for line := range bytes.Lines(data) {
		if len(b) > most {
			break
		}
		if bytes.HasPrefix(line, []byte("H ")) {
			line = []byte("H 1 <redacted>\n")
		}
		for _, word := range bytes.SplitAfter(line, []byte(" ")) {
			b = append(b, Shorten(string(word))...)
		}
	}
	if len(b) <= most {
		return fmt.Sprintf("%q", b)
	}
	return fmt.Sprintf("%q… (%d bytes)", b[:most], len(data))
}

// OwnerText returns the owner as it appears on the wire, shortened if it is long.
func (e *Event) OwnerText() string { return Shorten(string(e.OwnerName)) }
