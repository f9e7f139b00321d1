package timeline

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// passingText returns the text of a passing run of one client that consists of the given events.
func passingText(events ...trace.Event) string {
	r := NewRecorder(nil)
	s := script{emit: start(r)}
	s.add(events...)
	return r.Timeline(&sim.Result{Verdict: sim.Pass}).Text()
}

// exchange returns the events of a leader check on connection 1, which is the nth request and reply there.
func exchange(n uint64) (events []trace.Event) {
	for i, kind := range []trace.Kind{trace.FrameWritten, trace.RequestRead, trace.ReplyWritten, trace.ReplyRead} {
		frame := []wire.Op{wire.OpRelease, wire.OpNotFound}[i/2]
		events = append(events, trace.Event{
			Kind: kind, Frame: frame, LeaderCheck: true, Key: trace.None, Conn: 1, Offset: n, Size: 1,
		})
	}
	return events
}

var connect = []trace.Event{{Kind: trace.DialStarted, Conn: 1}, {Kind: trace.ConnOpened, Conn: 1}}

func TestOnlyRoutineEventsAreOmitted(t *testing.T) {
	handshake := slices.Concat(connect, exchange(0))
	require.Regexp(t, `^step .*\n.* dials .*\nrun --trace shows all 6 events`, passingText(handshake...))

	assumed := trace.Event{Kind: trace.FrameSent, Frame: wire.OpRelease, Conn: 1, Assumed: true}
	for want, events := range map[string][]trace.Event{
		`writes "leader check"\n.* reads "not-found leader check"\n`: slices.Concat(handshake, exchange(1)),
		`writes "leader check" \(it never arrives\)`:                 handshake[:3],
		`node 0 writes "not-found leader check" .*\(it\s+never`:      handshake[:5],
		`node 1 becomes the leader`:                                  {{Kind: trace.LeaderChanged, Node: 1}},
		`must assume that`:                                           {assumed},
	} {
		require.Regexp(t, want, passingText(events...))
	}
}

func TestBriefOmitsOnlyWhatCanBeInferred(t *testing.T) {
	call := trace.Event{Kind: trace.AcquireCalled, Op: 1, Wait: 400, Lease: 1900}
	write := trace.Event{
		Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Owner: trace.Owner{N: 7},
		Wait: 1000, Lease: 2000,
	}
	text := passingText(connect[0], call, write)
	require.Contains(t, text, `client 0 writes "acquire a, owner 7", for caller 0`)
	require.NotContains(t, text, "of client 0")

	require.Contains(t, passingText(connect[0], trace.Event{Kind: trace.DialStarted, Conn: 2}, call, write),
		`"acquire a, owner 7" on connection 1`)
	write.Lease = 1000
	require.Contains(t, passingText(connect[0], call, write), "wait 1 s, lease 1 s")
}

func TestCallKeepsTheTermsThatMayMatter(t *testing.T) {
	text := func(end trace.Time, evidence string) string {
		r := NewRecorder(nil)
		emit := start(r)
		emit(&trace.Event{Kind: trace.AcquireCalled, Op: 1, Wait: 400, Lease: 64})
		emit(&trace.Event{Kind: trace.FrameWritten, Frame: wire.OpAcquire, Op: 1, Conn: 1, Wait: 1000, Lease: 1000})
		emit(&trace.Event{Kind: trace.ConnClosed, Conn: 1, Step: 1, At: end})
		return r.Timeline(&sim.Result{Verdict: sim.Violation, Step: 1, Evidence: []string{evidence}}).Text()
	}
	require.Contains(t, text(63*trace.Millisecond, "a release is lost"), "calls acquire: lock a\n")
	require.Contains(t, text(64*trace.Millisecond, "a release is lost"), "lease 64 ms")
	require.Contains(t, text(0, "the wait is cut short"), "wait 400 ms")
}

func TestBrokenNodeIsShownOnce(t *testing.T) {
	breaks := trace.Event{Kind: trace.FaultInjected, Fault: fault.MuteNode, Client: trace.None}
	reminds := trace.Event{Kind: trace.FaultInjected, Fault: fault.MuteNode, Conn: 1}
	require.Equal(t, 1, strings.Count(passingText(breaks, connect[0], reminds), "server.mute"))
	require.Equal(t, 1, strings.Count(passingText(connect[0], reminds), "server.mute"), "as in an excerpt")
}

// The history lacks a grant that its caller was told did not happen, but the grant is why a later acquire times out.
func TestLongRunShowsWhoReallyHeldTheLock(t *testing.T) {
	run := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return wrongCore{core, demux.Indeterminate, demux.NotSent}, err
	}))
	config := sim.Config{
		Scenario: "calm", Checks: spec.CheckLinearizability, Ops: 200, Callers: 1, Faults: "server.drop-reply,others=0"}
	found := 0
	seedtest.Find(t, 1000, "adds enough long runs that time out on a free lock", func(seed uint64) bool {
		s := record(t, run, config, seed)
		if s.Run.Property != checker.TimedOutWhileFree || !s.IsLong {
			return false
		}
		require.Regexp(t, `\n> .* grants lock `, s.Text(), "seed %d", seed)
		require.Regexp(t, `^in fact, token \S+ held the lock, for owner `, s.Run.Explanation[len(s.Run.Explanation)-1])
		require.Regexp(t, `\n> .* ends:\s+not-sent`, s.Text(), "seed %d", seed)
		found++
		return found == 5
	})
}
