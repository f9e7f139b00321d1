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
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/statetest"
	"ticketing/sim/spec"
)

// recorded is what the model checker takes for a state.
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

// Every field that is reachable from such a state is copied and encoded, or has one of the marks of package state.
func TestEveryFieldIsCopiedAndEncoded(t *testing.T) {
	c := cluster.New(core.Default)
	state := &recorded{cluster: c}
	c.Listen(&state.history)
	state.history.History() // sets CallerName, for which the audit cannot make up a value
	audit := statetest.New(state, &recorded{cluster: cluster.New(core.Default)})
	sample := func(s *scenario.Scenario, seed uint64) {
		var src choice.Seeded
		src.Reset(seed)
		p := s.Draw(&src, core.Default, short)
		for c.Reset(&p, &src); c.Step() && c.Steps() < 300; {
			require.Nil(t, c.Failures())
			if c.Steps()%5 == int64(seed%5) {
				audit.Sample()
			}
		}
	}

	for seed := range uint64(3) {
		for i := range scenario.Scopes {
			sample(&scenario.Scopes[i], seed)
		}
	}
	swarm, _ := scenario.Find("swarm") // has the faults that no scope has
	for seed := range uint64(40) {
		sample(swarm, seed)
	}
	firstCall, _ := scenario.Find("first-call") // has silent nodes, which are rare in the swarm
	for seed := range uint64(10) {
		sample(firstCall, seed)
	}
	sampleLostOrphan(c, audit)
	sampleCloseGrace(c, audit)
	sampleOverdueOrphan(c, audit)
	sampleOverdueCheck(c, audit)
	sampleRacedGrant(c, audit)

	for _, problem := range audit.Problems() {
		t.Error(problem)
	}
}

// sampleWhen runs p until reached is set, and samples that state, five times over. It calls reset before each run.
func sampleWhen(c *cluster.Cluster, p *cluster.Params, audit *statetest.Audit, reached *bool, reset func()) {
	for seed, samples := uint64(0), 0; seed < 10_000 && samples < 5; seed++ {
		var src choice.Seeded
		src.Reset(seed)
		reset()
		for c.Reset(p, &src); !*reached && c.Step(); {
		}
		if *reached {
			audit.Sample()
			samples++
		}
	}
}

// sampleLostOrphan samples a rare state: a connection has ended while the client has an orphan to release.
func sampleLostOrphan(c *cluster.Cluster, audit *statetest.Audit) {
	scope, _ := scenario.Find("orphan")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.Reset] = choice.ProbOne / 8

	var orphaned, lost bool
	c.SetTrace(func(e *trace.Event) {
		orphaned = orphaned || e.Kind == trace.GrantOrphaned
		lost = orphaned && (lost || e.Kind == trace.ConnEnded && e.Failed)
	})
	sampleWhen(c, &p, audit, &lost, func() { orphaned, lost = false, false })
}

// sampleRacedGrant samples a rare state: a grant has come too late for its caller, and its release waits for a write.
func sampleRacedGrant(c *cluster.Cluster, audit *statetest.Audit) {
	scenario, _ := scenario.Find("orphans")
	p := scenario.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: "net.stall-wrote=0.5"})

	var writing, waits bool
	c.SetTrace(func(e *trace.Event) {
		writing = e.Kind == trace.WriteStarted || writing && e.Kind != trace.WriteEnded
		waits = waits || writing && e.Kind == trace.GrantOrphaned
	})
	sampleWhen(c, &p, audit, &waits, func() { writing, waits = false, false })
}

// sampleOverdueOrphan samples a rare state: the reply to the release of an orphan is overdue.
func sampleOverdueOrphan(c *cluster.Cluster, audit *statetest.Audit) {
	scope, _ := scenario.Find("orphan")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.Reset] = 0
	p.Rates[fault.HoldReply] = choice.ProbOne / 4
	p.Server.HoldReply = cluster.Window{Min: clock.Second, Max: clock.Second}

	// The client shows that a reply is overdue by a leader check.
	var released, overdue bool
	c.SetTrace(func(e *trace.Event) {
		if e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease {
			overdue = released && e.LeaderCheck
			released = !e.LeaderCheck && e.Op == 0
		}
	})
	sampleWhen(c, &p, audit, &overdue, func() { released, overdue = false, false })
}

// sampleOverdueCheck samples a rare state: the answer to a leader check after the handshake is overdue.
func sampleOverdueCheck(c *cluster.Cluster, audit *statetest.Audit) {
	scope, _ := scenario.Find("orphan")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.HoldReply] = choice.ProbOne / 2
	p.Server.HoldReply = cluster.Window{Min: 60 * clock.Second, Max: 60 * clock.Second}

	// A timer that fires after such a check, with no reply in between, is that of its answer.
	var requested, checking, overdue bool
	c.SetTrace(func(e *trace.Event) {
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
	sampleWhen(c, &p, audit, &overdue, func() { overdue = false })
}

// sampleCloseGrace samples a rare state: Close has been called, and a connection stays open for the release lane.
func sampleCloseGrace(c *cluster.Cluster, audit *statetest.Audit) {
	scope, _ := scenario.Find("late-grant")
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Rates[fault.Cancel] = 0
	p.Nemesis.Budget = 100
	p.Rates[fault.Unsolicited] = choice.ProbOne / 4
	p.Nemesis.Every.Max = clock.Second // outlasts the back-off before the lane is written
	p.Rates[fault.CloseClient] = choice.ProbOne / 16

	closing := false
	c.SetTrace(func(e *trace.Event) { closing = closing || e.Kind == trace.CloseCalled })
	for seed := range uint64(10_000) {
		var src choice.Seeded
		src.Reset(seed)
		closing = false
		for c.Reset(&p, &src); !closing && c.Step(); {
			if closing && c.Client(0).Deadline() != clock.Never { // the only timer left is the grace period
				audit.Sample()
				return
			}
		}
	}
}
