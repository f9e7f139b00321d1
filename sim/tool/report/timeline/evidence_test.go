package timeline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// wrongCore gives one outcome in place of another.
type wrongCore struct {
	demux.Core
	from, to demux.Outcome
}

func (c wrongCore) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Core.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Outcome == c.from {
			e.Outcome, e.Token, e.Lease = c.to, 0, 0
		}
	}
	return effects
}

// The evidence is two events that contradict each other. Their causes are marked, back to the call.
func TestEvidence(t *testing.T) {
	for _, c := range []struct {
		from, to           demux.Outcome
		property           string
		got, against, text string
	}{
		{demux.Granted, demux.Busy, "match",
			"outcome-reached", "reply-read", `contradicts the reply "granted`},
		{demux.Indeterminate, demux.NotSent, "ends-sent",
			"outcome-reached", "frame-sent", "accepted at least one byte"},
		{demux.Indeterminate, demux.TimedOut, "ends-sent",
			"outcome-reached", "frame-sent", "before a reply arrived"},
	} {
		newCore := func(o demux.Options) (demux.Core, error) {
			core, err := demux.New(o)
			return wrongCore{core, c.from, c.to}, err
		}
		run := sim.NewRunner(core.New(newCore))
		found := 0
		wanted := long.N(3, 30)
		seedtest.Find(t, 10_000, "adds enough violations of "+c.property, func(seed uint64) bool {
			r := NewRecorder(nil)
			res, err := run.Run(seed, r.Config(sim.Config{Scenario: "swarm", Ops: 40}))
			require.NoError(t, err)
			s := r.Timeline(&res)
			if s.Run.Property != c.property {
				return false
			}
			found++
			events := s.Select(func(e *Event) bool { return e.N > 0 })
			require.Len(t, s.Evidence, 2)
			require.NotEmpty(t, s.Run.Title)
			require.Equal(t, c.got, events[s.Evidence[0].Event-1].Kind, "seed %d", seed)
			require.Contains(t, s.Evidence[1].Text, c.text)
			against := events[s.Evidence[1].Event-1]
			require.Contains(t, strings.Fields(c.against), against.Kind, "seed %d: %s", seed, against.Text)
			causal := map[string]bool{}
			for _, e := range events {
				causal[e.Kind] = causal[e.Kind] || e.Causal
			}
			for _, kind := range []string{"acquire-called", "dial-started", "conn-opened", "frame-written"} {
				require.True(t, causal[kind], "seed %d: %s", seed, kind)
			}
			return found == wanted
		})
	}
}

// start starts a run with one key on r, and returns the function that takes its events.
func start(r *Recorder) func(*trace.Event) {
	config := r.Config(sim.Config{})
	config.Start(&trace.Header{Keys: []string{"a"}})
	return config.Event
}

// The evidence against a history is the returns of the conflicting operations.
func TestHistoryEvidence(t *testing.T) {
	r := NewRecorder(nil)
	emit := start(r)
	for client, token := range []uint64{7, 8} {
		e := trace.Event{Kind: trace.AcquireCalled, Client: int16(client), Op: 1, Node: trace.None}
		emit(&e)
		e.Kind, e.Outcome, e.Token, e.Lease = trace.OutcomeReached, trace.Granted, token, 1000
		emit(&e)
	}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: checker.Overlap})
	require.Equal(t, []Evidence{
		{Text: "the acquire by caller 0 of client 0 ends: granted, token 7, lease 1000 ms", Event: 2},
		{Text: "the acquire by caller 0 of client 1 ends: granted, token 8, lease 1000 ms", Event: 4},
	}, s.Evidence[1:3])
}

// A cancellation is a cause of the outcome, and the first write of a frame is a cause of the second.
func TestCauses(t *testing.T) {
	r := NewRecorder(nil)
	emit := start(r)
	for _, e := range []trace.Event{
		{Kind: trace.ReleaseCalled},
		{Kind: trace.FrameWritten, Frame: wire.OpRelease, Conn: 1},
		{Kind: trace.CancelCalled},
		{Kind: trace.FrameWritten, Frame: wire.OpRelease, Conn: 2},
		{Kind: trace.OutcomeReached, Outcome: trace.Indeterminate},
	} {
		e.Op, e.Token = 1, 7
		emit(&e)
	}
	var causes [][]int
	for _, e := range r.Timeline(&sim.Result{Verdict: sim.Pass}).Events {
		causes = append(causes, e.Causes)
	}
	require.Equal(t, [][]int{{}, {1}, {1}, {1, 2}, {1, 3, 4}}, causes)
}

func TestCloseIsCauseOfOutcomeInSameStep(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1, Step: 1},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Step: 1},
		{Kind: trace.ConnClosed, Conn: 1, Step: 2},
		{Kind: trace.ConnClosed, Conn: 2, Step: 2},
		{Kind: trace.OutcomeReached, Outcome: trace.Indeterminate, Op: 1, Step: 2},
	} {
		r.observe(e)
	}
	require.Equal(t, []int{1, 2, 3}, r.event(5).Causes)
}

// If the client matched a reply with the wrong request, that reply is part of the evidence.
func TestReplyToAnother(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Conn: 1},
		{Kind: trace.ReplyRead, Frame: wire.OpGranted, Conn: 1, Key: 1, Token: 7},
		{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7},
	} {
		e.Op, e.Owner.N, e.Step = 1, 1, 1
		r.observe(e)
	}
	f := &trace.Failure{
		Property: "match", Event: r.event(4).raw, Related: trace.ReplyRead, RelatedEvent: &r.event(3).raw,
		Notes: []string{"no match"},
	}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "match", Failure: f})
	require.Equal(t, 3, s.Evidence[1].Event)

	var lines strings.Builder
	require.NoError(t, s.WriteJSON(&lines))
	require.Contains(t, lines.String(), `"locks":[]`, "the page reads a list, even an empty one")
}

// A note about a call marks that call, although the failure's ID names a dial.
func TestNoteMarksItsCall(t *testing.T) {
	r := NewRecorder(nil)
	for step, e := range []trace.Event{
		{Kind: trace.DialStarted, Conn: 1},
		{Kind: trace.AcquireCalled, Op: 1},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Granted, Token: 7},
		{Kind: trace.ReleaseCalled, Op: 2, Token: 7},
		{Kind: trace.ConnClosed, Conn: 1},
	} {
		e.Step = int64(step + 1)
		r.observe(e)
	}
	f := &trace.Failure{
		Property: "causes", Event: r.event(5).raw, Related: trace.DialStarted, RelatedEvent: &r.event(1).raw,
		Call: 2, Clients: []int16{0}, Notes: []string{"the release needs it"},
	}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "causes", Failure: f, Step: 5})
	require.Equal(t, Evidence{Text: "the release needs it", Event: 4}, s.Evidence[1])
}

// The release has nothing to do with the failure, but shares its step. If it is shown, so is its acquire.
func TestExcerptShowsAcquireOfRelease(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Step: 1, Kind: trace.AcquireCalled, Op: 1},
		{Step: 2, Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Granted, Token: 7},
		{Step: 3, Kind: trace.ReleaseCalled, Op: 2, Token: 7},
		{Step: 3, Kind: trace.AcquireCalled, Op: 5},
	} {
		r.observe(e)
	}
	f := &trace.Failure{Property: "terms", Event: r.event(4).raw}
	r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "terms", Failure: f, Step: 3})
	for n := 1; n <= 4; n++ {
		require.True(t, r.event(n).Causal, n)
	}
}

// A note about the request of a call that wrote none does not mark another call's request.
func TestNoteMarksNoOtherRequest(t *testing.T) {
	r := NewRecorder(nil)
	for step, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1},
		{Kind: trace.AcquireCalled, Op: 5},
		{Kind: trace.OutcomeReached, Op: 5, Outcome: trace.Busy},
	} {
		e.Step = int64(step + 1)
		r.observe(e)
	}
	f := &trace.Failure{
		Property: "match", Event: r.event(4).raw, Related: trace.FrameWritten, Notes: []string{"no reply"},
	}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "match", Failure: f, Step: 4})
	require.Equal(t, Evidence{Text: "no reply"}, s.Evidence[1])
}

// Of several replies in one read, the note marks the one that it quotes.
func TestNoteMarksItsReply(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Kind: trace.ReplyRead, Frame: wire.OpGranted, Conn: 1, Offset: 10, Token: 7},
		{Kind: trace.ReplyRead, Frame: wire.OpGranted, Conn: 1, Offset: 20, Token: 8},
		{Kind: trace.ConnClosed, Conn: 1},
	} {
		e.Step = 1
		r.observe(e)
	}
	f := &trace.Failure{
		Property: "causes", Event: r.event(3).raw, Related: trace.ReplyRead, RelatedEvent: &r.event(1).raw,
		Notes: []string{"the grant of token 7 does not justify that"},
	}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "causes", Failure: f, Step: 1})
	require.Equal(t, 1, s.Evidence[1].Event)
}

func TestCallThatNeverReturns(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1},
		{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1},
		{Kind: trace.FaultInjected, Conn: 1},
		{Kind: trace.FaultInjected, Conn: 2},
	} {
		r.observe(e)
	}
	f := &trace.Failure{
		Event: trace.Event{Kind: trace.RunEnded}, Related: trace.AcquireCalled, Notes: []string{"never"},
	}
	require.Equal(t, []int{1, 2, 3}, r.event(r.invariantEvidence(f)[1].Event).Causes)
}

// An omission shows the event that required a reaction, on the right connection, and when the reaction was overdue.
func TestOmission(t *testing.T) {
	r := NewRecorder(nil)
	for i, e := range []trace.Event{
		{Kind: trace.ConnOpened, Conn: 1},
		{Kind: trace.ConnOpened, Conn: 2},
		{Kind: trace.ReplyRead, Frame: wire.OpMoved, Conn: 1},
		{Kind: trace.ConnEnded, Conn: 2},
	} {
		e.Step, e.Owner.Client = int64(i+1), trace.None
		r.observe(e)
	}
	f := &trace.Failure{Event: r.event(3).raw, Omission: true, Related: trace.ConnOpened, Notes: []string{"must close"}}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: "moved", Failure: f})
	require.Equal(t, Evidence{Text: "must close", Event: 5}, s.Evidence[1])
	require.Equal(t, []int{1, 3}, r.event(5).Causes)
	require.Contains(t, s.Run.Explanation[0], "a reaction to step 3 is missing: ")
	require.Regexp(t, `\n> +3 .*\n +4 .*\n> +4 .*should have acted\n`, s.Text())
}

// The reply that a node has held back is caused by its commit and by that fault, however many steps later it comes.
func TestCausesOfHeldReply(t *testing.T) {
	r := NewRecorder(nil)
	for _, e := range []trace.Event{
		{Kind: trace.FaultInjected, Fault: fault.Reorder, Client: trace.None, Step: 1},
		{Kind: trace.LockFreed, Client: trace.None, Token: 7, Step: 1},
		{Kind: trace.FaultInjected, Fault: fault.HoldReply, Conn: 1, Step: 1},
		{Kind: trace.ReplyWritten, Frame: wire.OpReleased, Conn: 1, Token: 7, Step: 9},
	} {
		r.observe(e)
	}
	require.Equal(t, []int{1}, r.event(2).Causes)
	require.Equal(t, []int{2, 3}, r.event(4).Causes)
}

// The evidence for two holders cites both grants, and the request with which the client released the first.
func TestEvidenceOfUnrequestedRelease(t *testing.T) {
	run := sim.NewRunner(core.New(demuxtest.NewReleasingGrants))
	config := sim.Config{Scenario: "calm", Checks: spec.CheckLinearizability, Ops: 20}
	var r *Recorder
	var res sim.Result
	seedtest.Find(t, 1000, "has two holders", func(seed uint64) bool {
		var err error
		r = NewRecorder(nil)
		res, err = run.Run(seed, r.Config(config))
		require.NoError(t, err)
		return res.Property == checker.Overlap
	})

	evidence := r.Timeline(&res).Evidence[1:] // The reason comes first.
	var kinds []string
	for _, e := range evidence[:3] {
		kinds = append(kinds, r.event(e.Event).Kind)
	}
	require.ElementsMatch(t, []string{"outcome-reached", "frame-written", "outcome-reached"}, kinds)
	require.Equal(t, res.Step, r.event(evidence[2].Event).Step)
	require.Contains(t, evidence[3].Text, "unrequested release")
}

// A leak is found at some later input, which must not be marked as its cause.
func TestEvidenceOfLeakedSlot(t *testing.T) {
	owner := trace.Owner{Client: 0, N: 5}
	for request, want := range map[*trace.Event]string{
		nil:            "",
		{Owner: owner}: "outcome-reached",
		{Token: 7}:     "release-called",
	} {
		r := NewRecorder(nil)
		emit := start(r)
		nobody := trace.Owner{Client: trace.None}
		for _, e := range []trace.Event{
			{Kind: trace.AcquireCalled, Op: 1, Owner: nobody},
			{Kind: trace.FrameWritten, Op: 1, Conn: 1, Frame: wire.OpAcquire, Owner: owner},
			{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Indeterminate, Owner: nobody},
			{Kind: trace.ReleaseCalled, Op: 2, Token: 7, Owner: nobody},
			{Kind: trace.AcquireCalled, Op: 1, Owner: nobody},
		} {
			emit(&e)
		}
		f := &trace.Failure{Property: adapter.PropertySlotLeak, Request: request}
		res := sim.Result{Verdict: sim.Violation, Property: f.Property, Failure: f, Evidence: []string{"a leak"}}
		s := r.Timeline(&res)
		marked := ""
		for _, e := range s.Select(func(e *Event) bool { return e.IsEvidence }) {
			marked += e.Kind
		}
		require.Equal(t, want, marked)
	}
}
