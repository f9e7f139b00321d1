package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/statetest"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// recorded is a state as the model checker sees it: a cluster and its history.
type recorded struct {
	cluster *cluster.Cluster
	history recorder.Recorder
}

func (r *recorded) CopyFrom(src *recorded) {
	r.cluster.CopyFrom(src.cluster)
	r.history.CopyFrom(&src.history)
}

func (r *recorded) AppendState(dst []byte) []byte {
	return r.history.AppendState(r.cluster, r.cluster.AppendState(dst))
}

// Every field reachable from a state must be copied and encoded, unless a struct tag exempts it; see package state.
func TestEveryFieldIsCopiedAndEncoded(t *testing.T) {
	c := cluster.New(core.Default)
	state := &recorded{cluster: c}
	c.Listen(&state.history)
	state.history.History() // sets CallerName, for which the audit cannot make up a value
	audit := statetest.New(state, &recorded{cluster: cluster.New(core.Default)})
	every := long.N[int64](20, 10)
	sample := func(s *scenario.Scenario, seed uint64) {
		var src choice.Seeded
		src.Reset(seed)
		p := s.Draw(&src, core.Default, short)
		for c.Reset(&p, &src); c.Step() && c.Steps() < 300; {
			require.Nil(t, c.Failures())
			if c.Steps()%every == int64(seed)%every {
				audit.Sample()
			}
		}
	}

	swarm, _ := scenario.Find("swarm")          // has the faults that no scope has
	firstCall, _ := scenario.Find("first-call") // has silent nodes, which are rare in the swarm
	defer func() {
		for _, problem := range audit.Problems() {
			t.Error(problem)
		}
		if t.Failed() {
			t.Log("see go doc ./model/state; the core's fields are encoded in client/demux/encode.go")
		}
	}()

	// Every sample retests the fields not yet shown to be encoded, so sampling the rare states first saves time.
	seedtest.Find(t, 250, "completes the audit", func(seed uint64) bool {
		rare := rareSampler{t, c, audit, seed}
		rare.lostOrphan()
		rare.closeGrace()
		rare.givenUpRelease()
		rare.overdueOrphan()
		rare.overdueCheck()
		rare.racedGrant()
		rare.cancelled("pile-up", true)
		rare.cancelled("generations", false)

		sample(swarm, seed)
		sample(firstCall, seed)
		sample(&scenario.Scopes[int(seed)%len(scenario.Scopes)], seed)
		return int(seed) >= long.N(1, 3)*len(scenario.Scopes) && audit.Problems() == nil
	})
}

// A rareSampler samples states that ordinary runs seldom reach.
type rareSampler struct {
	t     *testing.T
	c     *cluster.Cluster
	audit *statetest.Audit
	round uint64 // each round searches different seeds
}

// sampleWhen runs p until reached is set, and samples that state. It calls reset before each run.
func (r rareSampler) sampleWhen(what string, p *config.Params, reached *bool, reset func()) {
	const seeds = 100_000
	seedtest.Find(r.t, seeds, "reaches "+what, func(seed uint64) bool {
		var src choice.Seeded
		src.Reset(r.round*seeds + seed)
		reset()
		for r.c.Reset(p, &src); !*reached && r.c.Step(); {
		}
		return *reached
	})
	r.audit.Sample()
}

// lostOrphan samples a rare state: a connection has ended while the client has an orphan to release.
func (r rareSampler) lostOrphan() {
	orphans, _ := scenario.Find("orphans")
	p := orphans.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: "net.reset=0.05"})

	var orphaned, lost bool
	r.c.SetTrace(func(e *trace.Event) {
		orphaned = e.Kind == trace.GrantOrphaned || orphaned && e.Kind != trace.ReplyRead
		lost = orphaned && (lost || e.Kind == trace.ConnEnded && e.Failed)
	})
	r.sampleWhen("a lost orphan", &p, &lost, func() { orphaned, lost = false, false })
}

// cancelled samples a rare state of a scope: the end of a step in which a caller cancelled an acquire. If returns is
// set, the call has returned Indeterminate. Otherwise it is still waiting for a write on a closed connection.
func (r rareSampler) cancelled(name string, returns bool) {
	scope, _ := scenario.Find(name)
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Workload.CancelIn.Max = 2 * clock.Second // outlasts WriteStall
	p.Instants = 64

	var reached bool
	r.c.SetTrace(func(e *trace.Event) {
		switch e.Kind {
		case trace.CancelCalled:
			reached = !returns
		case trace.OutcomeReached:
			reached = returns && e.Outcome == trace.Indeterminate
		}
	})
	r.sampleWhen("a cancellation in "+name, &p, &reached, func() { reached = false })
}

// racedGrant samples a rare state: a grant has come too late for its caller, and its release waits for a write.
func (r rareSampler) racedGrant() {
	scenario, _ := scenario.Find("orphans")
	p := scenario.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: "net.stall-wrote=0.5"})

	var writing, waits bool
	r.c.SetTrace(func(e *trace.Event) {
		writing = e.Kind == trace.WriteStarted || writing && e.Kind != trace.WriteEnded
		waits = waits || writing && e.Kind == trace.GrantOrphaned
	})
	r.sampleWhen("a raced grant", &p, &waits, func() { writing, waits = false, false })
}

// overdueOrphan samples a rare state: the reply to the release of an orphan is overdue.
func (r rareSampler) overdueOrphan() {
	orphans, _ := scenario.Find("orphans")
	p := orphans.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: "server.hold-reply=0.25,drop=0"})
	p.Server.HoldReply = config.Window{Min: 2 * clock.Second, Max: 2 * clock.Second}

	// The client sends a leader check when a reply is overdue.
	var released, overdue bool
	r.c.SetTrace(func(e *trace.Event) {
		if e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease {
			overdue = released && e.LeaderCheck
			released = !e.LeaderCheck && e.Op == 0
		}
	})
	r.sampleWhen("an overdue orphan", &p, &overdue, func() { released, overdue = false, false })
}

// overdueCheck samples a rare state: the answer to a leader check after the handshake is overdue.
func (r rareSampler) overdueCheck() {
	scope, _ := scenario.Find("orphan")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.HoldReply] = choice.ProbOne / 2
	p.Server.HoldReply = config.Window{Min: 60 * clock.Second, Max: 60 * clock.Second}

	// If a timer fires after the leader check with no reply in between, the check has timed out.
	var requested, checking, overdue bool
	r.c.SetTrace(func(e *trace.Event) {
		switch e.Kind {
		case trace.DialStarted, trace.ReplyRead:
			requested, checking = false, false
		case trace.FrameWritten:
			checking = requested && e.LeaderCheck
			requested = e.Frame == wire.OpAcquire
		case trace.TimerFired:
			overdue = checking
		}
	})
	r.sampleWhen("an overdue leader check", &p, &overdue, func() { overdue = false })
}

// givenUpRelease samples a rare state: a caller's release has failed during Close.
func (r rareSampler) givenUpRelease() {
	orphans, _ := scenario.Find("orphans")
	p := orphans.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: "caller.close=0.1,server.hold-reply=0.5"})
	p.Server.HoldReply = config.Window{Min: 4 * clock.Second, Max: 4 * clock.Second}

	var closing, failed bool
	r.c.SetTrace(func(e *trace.Event) {
		closing = closing || e.Kind == trace.CloseCalled
		failed = failed || closing && e.Outcome == trace.Indeterminate && e.Attempts > 0 // Acquires have no Attempts.
	})
	r.sampleWhen("a failed release during Close", &p, &failed, func() { closing, failed = false, false })
}

// closeGrace samples a rare state: Close has been called, and a connection stays open for the release lane.
func (r rareSampler) closeGrace() {
	scope, _ := scenario.Find("late-grant")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.Cancel] = 0
	p.Nemesis.Budget = 100
	p.Rates[fault.Unsolicited] = choice.ProbOne / 4
	p.Nemesis.Every.Max = clock.Second // outlasts the backoff before the lane is written
	p.Rates[fault.CloseClient] = choice.ProbOne / 16

	// After Close, the only timer left is the grace period.
	var closing, lingers bool
	r.c.SetTrace(func(e *trace.Event) {
		closing = closing || e.Kind == trace.CloseCalled
		lingers = closing && r.c.Client(0).Deadline() != clock.Never
	})
	r.sampleWhen("the grace period of Close", &p, &lingers, func() { closing, lingers = false, false })
}
