package invariant

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A test script is a comma-separated list of events. An event is one of these phrases, followed by fields
// that differ from those given here: "read A owner=2 at=5ms". A name in brackets expands to one of the macros.
var phrases = map[string]trace.Event{
	"acquire": {Kind: trace.AcquireCalled, Op: 1, Wait: 1008, Lease: 1008},
	"release": {Kind: trace.ReleaseCalled, Op: 2, Token: 7},
	"close":   {Kind: trace.CloseCalled, Op: trace.CloseOp},
	"crash":   {Kind: trace.ClientCrashed},

	"granted":       {Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Granted, Token: 7, Lease: 1008},
	"timed-out":     {Kind: trace.OutcomeReached, Op: 1, Outcome: trace.TimedOut},
	"busy":          {Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Busy},
	"not-sent":      {Kind: trace.OutcomeReached, Op: 1, Outcome: trace.NotSent},
	"indeterminate": {Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Indeterminate},
	"released":      {Kind: trace.OutcomeReached, Op: 2, Outcome: trace.Released},
	"not-found":     {Kind: trace.OutcomeReached, Op: 2, Outcome: trace.NotFound},
	"closed":        {Kind: trace.OutcomeReached, Op: trace.CloseOp, Outcome: trace.Closed},

	"dial":    {Kind: trace.DialStarted, Conn: 1},
	"open":    {Kind: trace.ConnOpened, Conn: 1},
	"hang up": {Kind: trace.ConnClosed, Conn: 1, Reason: trace.ReasonCancel},
	"lose":    {Kind: trace.ConnEnded, Conn: 1},
	"write A": {Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpAcquire, Op: 1, Owner: trace.Owner{N: 1}, Lease: 1008},
	"write R": {Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Token: 7},
	"sent A":  {Kind: trace.FrameSent, Conn: 1, Frame: wire.OpAcquire, Op: 1, Owner: trace.Owner{N: 1}},
	"sent R":  {Kind: trace.FrameSent, Conn: 1, Frame: wire.OpRelease, Token: 7},
	"read A":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpGranted, Owner: trace.Owner{N: 1}, Token: 7, Lease: 1008},
	"read T":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpTimedOut, Owner: trace.Owner{N: 1}},
	"read B":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpBusy, Owner: trace.Owner{N: 1}},
	"read R":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpReleased, Token: 7},
	"read N":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpNotFound, Token: 7},
	"read L":  {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpNotice},
	"check":   {Kind: trace.FrameWritten, Conn: 1, Frame: wire.OpRelease, Key: trace.None, LeaderCheck: true},
	"checked": {Kind: trace.ReplyRead, Conn: 1, Frame: wire.OpNotFound, Key: trace.None, LeaderCheck: true},
	"step":    {Kind: trace.StepEnded, Timer: trace.Never},
	"timer":   {Kind: trace.StepEnded, Timer: 5},

	"leader":    {Kind: trace.LeaderChanged},
	"request A": {Kind: trace.RequestRead, Frame: wire.OpAcquire, Owner: trace.Owner{N: 1}, Lease: 1008},
	"request R": {Kind: trace.RequestRead, Frame: wire.OpRelease, Token: 7},
	"cut R":     {Kind: trace.RequestRead, Frame: wire.OpRelease, Token: 7, Unfinished: true},
	"grant":     {Kind: trace.LockGranted, Owner: trace.Owner{N: 1}, Token: 7, Lease: 1008},
	"regrant":   {Kind: trace.AcquireRegranted, Owner: trace.Owner{N: 1}, Token: 7},
	"T":         {Kind: trace.AcquireDenied, Owner: trace.Owner{N: 1}, Frame: wire.OpTimedOut},
	"B":         {Kind: trace.AcquireDenied, Owner: trace.Owner{N: 1}, Frame: wire.OpBusy},
	"N":         {Kind: trace.GrantNotFound, Token: 7},
	"free":      {Kind: trace.LockFreed, Token: 7, Released: true},
	"expire":    {Kind: trace.LockFreed, Token: 7},
	"forge":     {Kind: trace.ReplyForged, Owner: trace.Owner{N: 1}},
	"pause":     {Kind: trace.ProcessPaused, Client: trace.None},
	"resume":    {Kind: trace.ProcessResumed, Client: trace.None},
	"jump":      {Kind: trace.ClockJumped, Client: trace.None, Jump: 2 * trace.Second},

	"heal": {Kind: trace.FaultsEnded},
	"end":  {Kind: trace.RunEnded},
}

var macros = map[string]string{
	"[sent]":      "acquire, dial, open, write A, sent A, step",
	"[held]":      "[sent], grant, read A, granted, step",
	"[releasing]": "[held], release, write R, step, sent R, step",
	"[fails]":     "dial, open, lose", // a connection without a reply
	"[granted]":   "leader, request A, grant",
}

func events(t *testing.T, script string) (all []trace.Event) {
	for text := range strings.SplitSeq(script, ", ") {
		if part, ok := macros[text]; ok {
			all = append(all, events(t, part)...)
			continue
		}
		phrase, fields := text, ""
		if i := strings.Index(text, "="); i >= 0 {
			i = strings.LastIndex(text[:i], " ")
			phrase, fields = text[:i], text[i+1:]
		}
		e, ok := phrases[phrase]
		require.True(t, ok, "%q in %q", phrase, script)
		for _, field := range strings.Fields(fields) {
			set(t, &e, field)
		}
		all = append(all, e)
	}
	return all
}

func set(t *testing.T, e *trace.Event, field string) {
	name, value, _ := strings.Cut(field, "=")
	if name == "at" {
		at, err := time.ParseDuration(value)
		require.NoError(t, err)
		e.At = trace.Time(at)
		return
	}
	n, err := strconv.Atoi(value)
	require.NoError(t, err)
	switch name {
	case "op":
		e.Op = trace.OpID(n)
	case "conn":
		e.Conn = trace.ConnID(n)
	case "node":
		e.Node = int16(n)
	case "key":
		e.Key = int16(n)
	case "client":
		e.Owner.Client = int16(n)
	case "owner":
		e.Owner.N = uint64(n)
	case "token":
		e.Token = uint64(n)
	case "lease":
		e.Lease = uint32(n)
	case "wait":
		e.Wait = uint32(n)
	default:
		require.Fail(t, field)
	}
}

// check runs a script and returns the first failure of a monitor.
func check(t *testing.T, script string, monitors ...Monitor) *trace.Failure {
	p := Config{Clients: 2, Nodes: 2, Keys: 2, DriftPPM: 1000}
	p.QueueMax = 4
	script, p.FirstCall = strings.CutPrefix(script, "first call: ")
	for _, a := range monitors {
		a.Reset(p)
	}
	step := int64(1)
	for _, e := range events(t, script) {
		e.Step = step
		if e.Kind == trace.StepEnded {
			step++
		}
		for _, a := range monitors {
			if a.Wants(e.Kind) {
				a.Observe(&e)
			}
			if f := a.Failure(); f != nil {
				return f
			}
		}
	}
	return nil
}
