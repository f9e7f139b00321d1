package timeline

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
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

// TestFacts: two events contradict each other, and what led to them is marked, from the call of the request on.
func TestFacts(t *testing.T) {
	for _, c := range []struct {
		from, to           demux.Outcome
		alone              bool
		property, rule     string
		did, against, text string
	}{
		{demux.Granted, demux.Busy, false, sim.Divergence, "match", "outcome-reached", "asked",
			"the protocol asks for: the acquire of caller"},
		{demux.Granted, demux.Busy, true, invariant.ReplyIgnored, "grant-wins", "outcome-reached", "reply-read",
			"its reply was read: granted"},
		{demux.Indeterminate, demux.NotSent, true, invariant.NotSentAfterByte, "not-sent", "outcome-reached", "frame-sent",
			"a byte of it was accepted"},
		{demux.Indeterminate, demux.TimedOut, true, invariant.NoSuchReply, "match", "outcome-reached", "frame-written",
			"no reply to it was read"},
	} {
		newCore := func(o demux.Options) (demux.Core, error) {
			core, err := demux.New(o)
			return wrongCore{core, c.from, c.to}, err
		}
		run := sim.NewRunnerOf(newCore)
		if c.alone {
			run = sim.NewRunnerAlone(newCore)
		}
		found := 0
		for seed := range uint64(200) {
			s := record(t, run, "swarm", seed)
			if s.Run.Property != c.property {
				continue
			}
			found++
			events := s.Select(func(e *Event) bool { return e.N > 0 })
			require.Len(t, s.Evidence, 2)
			require.Equal(t, c.rule, s.Run.Rule)
			require.NotEmpty(t, s.Run.Title)
			require.Equal(t, c.did, events[s.Evidence[0].Event-1].Kind, "seed %d", seed)
			require.Contains(t, s.Evidence[1].Text, c.text)
			against := events[s.Evidence[1].Event-1]
			require.Equal(t, c.against, against.Kind, "seed %d: %s", seed, against.Text)
			led := map[string]bool{}
			for _, e := range events {
				led[e.Kind] = led[e.Kind] || e.Causal
			}
			for _, kind := range []string{"acquire-called", "dial-started", "conn-opened", "frame-written"} {
				require.True(t, led[kind], "seed %d: %s", seed, kind)
			}
		}
		require.Greater(t, found, 5, c.property)
	}
}

// TestHistoryFacts: the facts of a history are the events in which its operations ended.
func TestHistoryFacts(t *testing.T) {
	r := NewRecorder()
	emit := r.Config(sim.Config{}).Event
	for client, token := range []uint64{7, 8} {
		e := trace.Event{Kind: trace.AcquireCalled, Client: int16(client), Op: 1, Node: trace.None}
		emit(&e)
		e.Kind, e.Outcome, e.Token, e.Lease = trace.OutcomeReached, trace.Granted, token, 1000
		emit(&e)
	}
	r.params.Keys = []string{"a"}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: checker.Overlap, Evidence: []string{"", "why"}})
	require.Equal(t, []Evidence{
		{"the acquire of caller 0 of client 0 ends: granted, token 7, lease 1000 ms", 2},
		{"the acquire of caller 0 of client 1 ends: granted, token 8, lease 1000 ms", 4},
		{Text: "why"},
	}, s.Evidence)
}

// TestCauses: a cancel led to the outcome that it asked for, and a frame is written again because of the first time.
func TestCauses(t *testing.T) {
	r := NewRecorder()
	emit := r.Config(sim.Config{}).Event
	for _, e := range []trace.Event{
		{Kind: trace.ReleaseCalled},
		{Kind: trace.FrameWritten, Frame: 'R', Conn: 1},
		{Kind: trace.CancelCalled},
		{Kind: trace.FrameWritten, Frame: 'R', Conn: 2},
		{Kind: trace.OutcomeReached, Outcome: trace.Indeterminate},
	} {
		e.Op, e.Token = 1, 7
		emit(&e)
	}
	var causes [][]int
	for i := range r.s.Events {
		causes = append(causes, r.s.Events[i].Causes)
	}
	require.Equal(t, [][]int{{}, {1}, {1}, {1, 2}, {1, 3, 4}}, causes)
}

// TestReplyToAnother: if the client took a reply for the one to another request, that reply is the second fact.
func TestReplyToAnother(t *testing.T) {
	r := NewRecorder()
	emit := r.Config(sim.Config{}).Event
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled},
		{Kind: trace.FrameWritten, Frame: 'A', Conn: 1},
		{Kind: trace.ReplyRead, Frame: 'A', Conn: 1, Key: 1, Token: 7},
		{Kind: trace.OutcomeReached, Outcome: trace.Granted, Token: 7},
	} {
		e.Op, e.Owner.N = 1, 1
		emit(&e)
	}
	r.failure = &trace.Failure{Property: invariant.NoSuchReply}
	s := r.Timeline(&sim.Result{Verdict: sim.Violation, Property: invariant.NoSuchReply, Evidence: []string{"", ""}})
	require.Equal(t, 3, s.Evidence[1].Event)
	require.Contains(t, s.Evidence[1].Text, "it is about lock a, and this reply is for another lock: client 0 reads")
	require.Equal(t, "wrong-key", s.Run.Rule)
	require.NotNil(t, s.Run.Locks) // the page reads a list, also if no lock has a part in the run
}

// forgetful is a client that remembers no leader hint, as far as it says.
type forgetful struct{ *demux.Machine }

func (f forgetful) CopyFrom(from demux.Core) { f.Machine.CopyFrom(from.(forgetful).Machine) }

func (f forgetful) Entries(yield func(demux.Entry)) {
	f.Machine.Entries(func(e demux.Entry) {
		if e.Kind == demux.EntryHint {
			e.N = -1
		}
		yield(e)
	})
}

// TestFirstDifference: the headline is what a client remembers wrongly, and the reply that it forgets led to it.
func TestFirstDifference(t *testing.T) {
	run := sim.NewRunnerOf(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return forgetful{core}, err
	})
	found := 0
	for seed := uint64(0); found < 3; seed++ {
		s := record(t, run, "leader-storm", seed)
		if s.Run.Verdict != "violation" {
			continue
		}
		found++
		require.Regexp(t, `^The client forgets that node \d is named as the leader$`, s.Run.Title)
		require.Regexp(t, `: the leader hint is empty; specification: the leader hint is node \d$`, s.Evidence[0].Text)
		require.NotEmpty(t, s.Select(func(e *Event) bool {
			return e.Causal && e.Kind == "reply-read" && regexp.MustCompile("moved|leader").MatchString(e.Text)
		}))
	}
}
