package timeline

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

// editingCore lets a function change the inputs of a core, and another the requests that it writes.
type editingCore struct {
	demux.Core
	input   func(*demux.Input)
	request func(*wire.Message)
}

func (c editingCore) Step(now demux.Time, in *demux.Input) []demux.Effect {
	edited := *in
	if c.input != nil {
		c.input(&edited)
	}
	effects := c.Core.Step(now, &edited)
	for _, e := range effects {
		var m wire.Message
		for rest := e.Data; c.request != nil; {
			n, _ := wire.ParseRequest(rest, &m)
			if n == 0 {
				break
			}
			if !m.IsLeaderCheck() {
				c.request(&m)
				copy(rest[:n], wire.Append(nil, &m))
			}
			rest = rest[n:]
		}
	}
	return effects
}

// firstFailure returns the timeline of the first seed that fails with the given client.
func firstFailure(t *testing.T, c editingCore, spec sim.Spec) *Timeline {
	t.Helper()
	run := sim.NewRunner(core.New(func(o demux.Options) (_ demux.Core, err error) {
		c.Core, err = demux.New(o)
		return c, err
	}))
	var s *Timeline
	seedtest.Find(t, 1000, "fails", func(seed uint64) bool {
		s = record(t, run, sim.Config{Spec: spec}, seed)
		return s.Run.Verdict == "violation"
	})
	return s
}

func excerptOf(s *Timeline) string {
	var b strings.Builder
	for _, e := range s.Select(func(e *Event) bool { return e.Causal }) {
		fmt.Fprintln(&b, e.Line())
	}
	return b.String()
}

func TestExcerptShowsOddNonce(t *testing.T) {
	refuse := func(in *demux.Input) {
		var m wire.Message
		if n, _ := wire.ParseChallenge(in.Data, &m); n > 0 && string(m.Text) == "\x00\xff" {
			in.Data = []byte("\n")
		}
	}
	spec := sim.Spec{Scenario: "swarm", Clients: 3, Faults: "server.odd-nonce=1,others=0"}
	s := firstFailure(t, editingCore{input: refuse}, spec)
	require.Regexp(t, `\(server.odd-nonce\)\n.* writes "challenge, nonce \\x00\\xff" .*, as ".+\\x20\\x00\\xff\\n"`,
		excerptOf(s))
	require.Regexp(t, `client \d reads "challenge, nonce \\x00\\xff"`, excerptOf(s))
}

// The evidence says how the frame differs from its call, and the excerpt has both, and no other client.
func TestFrameThatMatchesNoCall(t *testing.T) {
	only := func(op wire.Op, edit func(*wire.Message)) func(*wire.Message) {
		return func(m *wire.Message) {
			if m.Op == op {
				edit(m)
			}
		}
	}
	otherKey := func(m *wire.Message) { m.Key = []byte(strings.Repeat("?", len(m.Key))) }
	for want, edit := range map[string]func(*wire.Message){
		`the acquire by caller .* AcquireOf`:    only(wire.OpAcquire, func(m *wire.Message) { m.Owner += 50 }),
		`the frame names the unknown key "\?`:   only(wire.OpAcquire, otherKey),
		`in its key: .* the unknown key "\?`:    only(wire.OpRelease, otherKey),
		`the release by caller .* in its token`: only(wire.OpRelease, func(m *wire.Message) { m.Token += 50 }),
		`writes a malformed frame "A\\x00`:      only(wire.OpAcquire, func(m *wire.Message) { m.Key[0] = ' ' }),
		`wrote an incomplete frame`: only(wire.OpAcquire, func(m *wire.Message) {
			m.Key = []byte(string(m.Key) + "x") // The line feed no longer fits.
		}),
		`the acquire by caller .* in its op`: only(wire.OpAcquire, func(m *wire.Message) {
			*m = wire.Message{Op: wire.OpRelease, Key: m.Key, Token: 1 << 40}
		}),
	} {
		spec := sim.Spec{Scenario: "calm", Clients: 3, Callers: 4}
		if strings.Contains(want, "incomplete") {
			spec.Callers = 1 // A second caller's frame could supply the missing line feed.
		}
		s := firstFailure(t, editingCore{request: edit}, spec)
		require.Regexp(t, want, fmt.Sprint(s.Evidence))
		excerpt := s.Select(func(e *Event) bool { return e.Causal && e.Client != "" })
		for _, e := range excerpt {
			require.Equal(t, excerpt[0].Client, e.Client, want)
		}
		require.Regexp(t, `client \d writes|ends in the incomplete frame "A`, excerptOf(s))
		if !strings.Contains(want, "malformed") {
			require.Contains(t, excerptOf(s), "calls acquire", want)
		}
	}
}

// A script emits the events of client 0 on connection 1, one in each step.
type script struct {
	emit func(*trace.Event)
	step int64
}

func (s *script) add(events ...trace.Event) (last trace.Event) {
	for _, e := range events {
		s.step++
		e.Step = s.step
		if e.Owner.N == 0 {
			e.Owner.Client = trace.None
		}
		if e.Kind.OfClient() {
			e.Node = trace.None
		}
		s.emit(&e)
		last = e
	}
	return last
}

// acquire emits the lifecycle of an acquire with the given owner. The token of its grant is the same number.
func (s *script) acquire(n uint64) {
	owner := trace.Owner{N: n}
	s.add(
		trace.Event{Kind: trace.AcquireCalled, Op: 1},
		trace.Event{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Owner: owner, Offset: n},
		trace.Event{Kind: trace.LockGranted, Client: trace.None, Owner: owner, Token: n},
		trace.Event{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Granted, Token: n, Lease: 1000},
	)
}

// The excerpt reaches back beyond the steps that a timeline has in full. A grant that is still held, and a connection
// that is still open, are remembered even beyond earlierMax events.
func TestExcerptReachesBack(t *testing.T) {
	for _, steps := range []int64{3 * StepsMax, earlierMax + 3*StepsMax} {
		r := NewRecorder(nil)
		s := script{emit: start(r)}
		s.add(trace.Event{Kind: trace.DialStarted, Conn: 1}, trace.Event{Kind: trace.ConnOpened, Conn: 1})
		s.acquire(1)
		for n := uint64(2); s.step < steps; n++ {
			s.acquire(n)
			s.add(trace.Event{Kind: trace.LockFreed, Client: trace.None, Token: n})
		}
		require.LessOrEqual(t, len(r.earlier), earlierMax)

		f := &trace.Failure{
			Event:   s.add(trace.Event{Kind: trace.FrameWritten, Frame: wire.OpRelease, Conn: 1, Token: 1}),
			Related: trace.LockGranted, Notes: []string{"a caller holds it"},
		}
		res := &sim.Result{Verdict: sim.Violation, Property: "holder", Failure: f, Step: s.step, Steps: s.step}
		line := r.Timeline(res)
		var shown []int64
		for _, e := range line.Select(func(e *Event) bool { return e.Causal }) {
			shown = append(shown, e.Step)
		}
		require.Equal(t, []int64{1, 2, 3, 4, 5, 6, s.step}, shown)
		require.Len(t, line.Events, 6+StepsMax+1)
		require.Regexp(t, `\n> +5 .* grants lock a`, line.Text())
	}
}

// A fault is shown if it affects the connection on which the request is waiting, but not if it affects another one.
func TestExcerptHasFaultsOfItsConnection(t *testing.T) {
	r := NewRecorder(nil)
	s := script{emit: start(r)}
	owner := trace.Owner{N: 1}
	s.add(
		trace.Event{Kind: trace.FaultInjected, Fault: fault.Stall, Conn: 1},
		trace.Event{Kind: trace.AcquireCalled, Op: 1},
		trace.Event{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Owner: owner},
		trace.Event{Kind: trace.FaultInjected, Fault: fault.BlackHole, Conn: 1},
		trace.Event{Kind: trace.FaultInjected, Fault: fault.Reset, Conn: 1, Client: 1},
	)
	f := &trace.Failure{Event: s.add(trace.Event{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.NotSent})}
	excerpt := excerptOf(r.Timeline(&sim.Result{Verdict: sim.Violation, Failure: f}))
	require.Contains(t, excerpt, "net.black-hole")
	require.NotRegexp(t, "net.stall|net.reset", excerpt)
}

// A preemption counts even if it came before the call, unless it struck another client.
func TestExcerptHasSwitchesOfItsClient(t *testing.T) {
	r := NewRecorder(nil)
	s := script{emit: start(r)}
	s.add(
		trace.Event{Kind: trace.FaultInjected, Fault: fault.Switch, Word: []byte("main.ours")},
		trace.Event{Kind: trace.FaultInjected, Fault: fault.Switch, Word: []byte("main.theirs"), Client: 1},
		trace.Event{Kind: trace.AcquireCalled, Op: 1},
	)
	f := &trace.Failure{Event: s.add(trace.Event{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.NotSent})}
	excerpt := excerptOf(r.Timeline(&sim.Result{Verdict: sim.Violation, Failure: f}))
	require.Contains(t, excerpt, "main.ours")
	require.NotContains(t, excerpt, "main.theirs")
}

func TestTextShowsUnusualKeys(t *testing.T) {
	r := NewRecorder(nil)
	config := r.Config(sim.Config{})
	config.Start(&trace.Header{Keys: []string{"a", "\x00é", "unused"}})
	for key := range int16(2) {
		config.Event(&trace.Event{Kind: trace.AcquireCalled, Op: 1, Key: key, Step: 12})
	}
	require.Regexp(t, `^step .*\n +12 .*\n +12 .*\nlock b has the key "\\x00\\xc3\\xa9"\nrun --trace `,
		r.Timeline(&sim.Result{Verdict: sim.Pass}).Text())
}

// stepsOf returns the steps of the events in the excerpt of s, and of those among them that are evidence.
func stepsOf(s *Timeline) (shown, cited []int64) {
	for _, e := range s.Select(func(e *Event) bool { return e.Causal }) {
		shown = append(shown, e.Step)
		if e.IsEvidence {
			cited = append(cited, e.Step)
		}
	}
	return shown, cited
}

// Of what follows a violation of linearizability, the excerpt has only the end of a grant that it names.
func TestExcerptEndsAtViolation(t *testing.T) {
	r := NewRecorder(nil)
	s := script{emit: start(r)}
	s.add(trace.Event{Kind: trace.DialStarted, Conn: 1})
	s.acquire(1)
	s.acquire(2)
	res := &sim.Result{Verdict: sim.Violation, Property: checker.Overlap, Step: s.step, Evidence: []string{"", ""}}
	s.add(
		trace.Event{Kind: trace.LockFreed, Client: trace.None, Token: 2},
		trace.Event{Kind: trace.ConnClosed, Conn: 1},
		trace.Event{Kind: trace.AcquireCalled, Client: 1, Op: 1},
		trace.Event{Kind: trace.OutcomeReached, Client: 1, Op: 1, Outcome: trace.Granted, Token: 2, Lease: 1000},
	)
	for range contextMax {
		s.add(trace.Event{Kind: trace.LeaderChanged, Client: trace.None})
	}
	shown, cited := stepsOf(r.Timeline(res))
	require.Equal(t, []int64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, shown)
	require.Equal(t, []int64{5, 9}, cited)
}

// The event of the first run is the evidence, even if it is a detail long before the end. The call that the second run
// names is shown too.
func TestExcerptOfDifference(t *testing.T) {
	for _, steps := range []int64{10, 3 * StepsMax} {
		r := NewRecorder(&replay.File{Step: 4})
		s := script{emit: start(r)}
		s.add(
			trace.Event{Kind: trace.AcquireCalled, Op: 1},
			trace.Event{Kind: trace.AcquireCalled, Op: 2},
			trace.Event{Kind: trace.DialStarted, Conn: 1},
		)
		first := s.add(trace.Event{Kind: trace.FrameWritten, Frame: wire.OpDigest, Conn: 1})
		second := trace.Event{Kind: trace.OutcomeReached, Op: 2, Step: first.Step}
		for s.step < steps {
			s.add(trace.Event{Kind: trace.LeaderChanged, Client: trace.None})
		}

		shown, cited := stepsOf(r.Timeline(&sim.Result{
			Verdict: sim.Violation, Property: adapter.PropertyDeterminism, Step: first.Step,
			Evidence: []string{"differ"}, Failure: &trace.Failure{Differing: []trace.Event{first, second}},
		}))
		require.Equal(t, []int64{2, 3, 4}, shown)
		require.Equal(t, []int64{4}, cited)
	}
}

// A repetition that differs tells the timeline where.
func TestExcerptOfNondeterministicClient(t *testing.T) {
	clients := uint64(0)
	run := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		clients++
		shift := clients << 32
		inner, err := demux.New(o)
		return editingCore{Core: inner, request: func(m *wire.Message) { m.Owner += shift }}, err
	}))
	calm := sim.Spec{Scenario: "calm", Clients: 1, Ops: 4, Checks: spec.CheckLinearizability}
	s := record(t, run, sim.Config{Spec: calm, Repeat: true}, 1)
	require.Equal(t, adapter.PropertyDeterminism, s.Run.Property)
	require.Regexp(t, `(?m)^>.* writes "acquire`, excerptOf(s))
}

// A step that does not return is shown by its input, whatever that is, and by the connection or call of that input.
func TestExcerptOfFatalStep(t *testing.T) {
	owner := trace.Owner{N: 1}
	keepAlive := trace.Event{Kind: trace.ReplyRead, Frame: wire.OpKeepAlive, Conn: 1}
	for name, c := range map[string]struct {
		step         []trace.Event
		shown, cited []int64
	}{
		"timer":  {[]trace.Event{{Kind: trace.TimerFired}}, []int64{1, 4, 5}, []int64{5}},
		"bytes":  {[]trace.Event{{Kind: trace.BytesReceived, Conn: 1}}, []int64{1, 4, 5}, []int64{5}},
		"frames": {[]trace.Event{keepAlive, keepAlive}, []int64{1, 4, 5, 5}, []int64{5, 5}},
		"write": {[]trace.Event{
			{Kind: trace.FrameSent, Frame: wire.OpAcquire, Conn: 1, Op: 1, Owner: owner},
			{Kind: trace.WriteEnded, Conn: 1},
		}, []int64{1, 2, 3, 4, 5, 5}, []int64{5}},
	} {
		// The crash of a worker process has no Failure.
		for _, f := range []*trace.Failure{nil, {Property: adapter.PropertyHang}} {
			r := NewRecorder(nil)
			s := script{emit: start(r)}
			s.add(
				trace.Event{Kind: trace.DialStarted, Conn: 1},
				trace.Event{Kind: trace.AcquireCalled, Op: 1},
				trace.Event{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Owner: owner},
				trace.Event{Kind: trace.DialStarted, Conn: 2},
			)
			for _, e := range c.step {
				s.step = 4
				s.add(e)
			}
			shown, cited := stepsOf(r.Timeline(&sim.Result{
				Verdict: sim.Violation, Property: adapter.PropertyHang, Step: 5, Evidence: []string{"loop"}, Failure: f,
			}))
			require.Equal(t, c.shown, shown, name)
			require.Equal(t, c.cited, cited, name)
		}
	}
}

// A Close that does not return has no event in common with any connection, but it waits for their ends.
func TestExcerptOfStuckCloseHasTheLastConnection(t *testing.T) {
	closing := false
	s := firstFailure(t, editingCore{input: func(in *demux.Input) {
		closing = in.Kind == demux.InputClose || closing && in.Kind != demux.InputAcquire
		if closing && in.Kind == demux.InputClosed {
			*in = demux.Input{Kind: demux.InputTick}
		}
	}}, sim.Spec{Scenario: "calm"})
	require.Equal(t, "closes", s.Run.Property)
	require.Regexp(t, `(?s)client \d dials .* has ended`, excerptOf(s))
}
