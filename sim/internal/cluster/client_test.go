package cluster_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// scripted is a client that returns the same effects on every tick. Its first tick fires as soon as it starts.
type scripted struct {
	effects []adapter.Effect
	opened  []adapter.Effect // what it does when a dial succeeds
	err     error
	ticks   int
	closed  bool
	callers int
}

func (s *scripted) Start(trace.Time, *adapter.Setup) error { return nil }

func (s *scripted) Step(_ trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if in.Kind == adapter.Opened {
		return s.opened, nil
	}
	if in.Kind != adapter.Tick {
		return nil, nil
	}
	s.ticks--
	return s.effects, s.err
}

func (s *scripted) Deadline() trace.Time {
	if s.ticks == 0 {
		return trace.Never
	}
	return 0
}

func (s *scripted) Close() error {
	s.closed = true
	return nil
}

// run runs s without faults, and returns the cluster and the number of events of each kind.
func (s *scripted) run() (*cluster.Cluster, map[trace.Kind]int) {
	a := &adapter.Adapter{
		New:    func() adapter.Client { return s },
		Traits: func(any) trace.Traits { return trace.Traits{} },
	}
	calm, _ := scenario.Find("calm")
	p := calm.Draw(&choice.Replay{}, a, spec.Spec{Callers: s.callers})
	p.Ops, p.Rounds = 0, 1 // otherwise the minimal draws would end the workload at once
	c := cluster.New(a)
	events := map[trace.Kind]int{}
	c.SetTrace(func(e *trace.Event) { events[e.Kind]++ })
	for c.Reset(&p, &choice.Replay{}); c.Step(); {
	}
	return c, events
}

func dials(n int, addr string) (effects []adapter.Effect) {
	for i := range n {
		effects = append(effects, adapter.Effect{Kind: adapter.Dial, Conn: trace.ConnID(i + 1), Addr: addr})
	}
	return effects
}

func TestEveryDialIsAnswered(t *testing.T) {
	c, events := (&scripted{ticks: 1, effects: dials(40, "n0:1")}).run()
	require.Equal(t, c.Params().Net.Conns, events[trace.ConnOpened])
	require.Equal(t, 40-c.Params().Net.Conns, events[trace.ConnEnded])

	_, events = (&scripted{ticks: 1, effects: dials(3, "elsewhere:1")}).run()
	require.Zero(t, events[trace.ConnOpened])
	require.Equal(t, 3, events[trace.ConnEnded])
}

func TestClientThatCannotContinue(t *testing.T) {
	write := adapter.Effect{Kind: adapter.Write, Conn: 1, Data: []byte("x")}
	for want, s := range map[string]*scripted{
		"busy loop":                 {ticks: -1},
		"more than 256 connections": {ticks: 1, effects: dials(300, "n0:1")},
		"0 or in use":               {ticks: 2, effects: dials(1, "n0:1")},
		"writes on a connection":    {ticks: 1, effects: append(dials(1, "n0:1"), write)},
		"closes a connection":       {ticks: 1, effects: []adapter.Effect{{Kind: adapter.Close, Conn: 1}}},
		"unknown outcome":           {ticks: 1, effects: []adapter.Effect{{Kind: adapter.Return, Op: 1}}},
		"hang":                      {ticks: 1, err: &trace.Failure{Property: "hang"}},
	} {
		c, _ := s.run()
		require.False(t, c.Quiescent(), want)
		require.NoError(t, c.Err())
		require.ErrorContains(t, c.Failures()[0], want)
		require.Equal(t, c.Steps(), c.Failures()[0].Step)
	}
}

func TestClientMayDialForEachCaller(t *testing.T) {
	c, events := (&scripted{ticks: 1, effects: dials(1000, "n0:1"), callers: 1000}).run()
	require.False(t, c.Halted(), c.Failures())
	require.Equal(t, 1000, events[trace.ConnOpened])
}

func TestFloodEndsTheRun(t *testing.T) {
	for releases, floods := range map[int]bool{4000: false, 5000: true} {
		data := wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: make([]byte, wire.DigestSize)})
		for range releases {
			data = wire.Append(data, &wire.Message{Op: wire.OpRelease, Key: []byte("x"), Token: 1})
		}
		write := adapter.Effect{Kind: adapter.Write, Conn: 1, Data: data}
		c, _ := (&scripted{ticks: 1, effects: dials(1, "n0:1"), opened: []adapter.Effect{write}}).run()
		require.Equal(t, floods, c.Halted(), releases)
		if floods {
			require.ErrorContains(t, c.Failures()[len(c.Failures())-1], "5000 of its requests are unanswered")
		}
	}
}

func TestClientThatCannotBeTested(t *testing.T) {
	s := &scripted{ticks: 1, err: errors.New("out of memory")}
	c, _ := s.run()
	require.Equal(t, s.err, c.Err())
	require.Nil(t, c.Failures())

	require.NoError(t, c.Close())
	require.True(t, s.closed)
}

// Tags must match each acquire request to the same call that the core reports.
func TestTagsFindTheCall(t *testing.T) {
	type opaque struct{ adapter.Client }
	a := *core.Default
	a.New = func() adapter.Client { return opaque{core.Default.New()} }
	c := cluster.New(&a)
	storm, _ := scenario.Find("cancel-storm")
	for seed := range uint64(100) {
		play(c, storm, seed, func(e *trace.Event) {
			if e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire {
				inner := c.Client(int(e.Client)).(opaque).Client.(adapter.Attributor)
				require.Equal(t, inner.AcquireOf(e.Owner.N), e.Op, "seed %d", seed)
			}
		})
	}
}

// A client without RepeatedRelease is not asked to release a token twice, even if a node grants it twice.
func TestSharedGrantIsReleasedOnce(t *testing.T) {
	a := *core.Default
	a.Traits = func(tuning any) trace.Traits {
		traits := core.Traits(tuning)
		traits.RepeatedRelease = false
		return traits
	}
	c := cluster.New(&a)
	byzantine, _ := scenario.Find("byzantine")
	given := spec.Spec{Clients: 1, Callers: 8, Ops: 32, Faults: "byzantine.shared-grant=0.5,others=0"}

	shared := 0
	seedtest.Find(t, 500, "brings the total above 20 shared grants", func(seed uint64) bool {
		granted, released := map[uint64]bool{}, map[uint64]bool{}
		c.SetTrace(func(e *trace.Event) {
			switch {
			case e.Kind == trace.OutcomeReached && e.Outcome == trace.Granted:
				if granted[e.Token] {
					shared++
				}
				granted[e.Token] = true
			case e.Kind == trace.ReleaseCalled:
				require.False(t, released[e.Token], "seed %d: %v", seed, e)
				released[e.Token] = true
			}
		})
		var src choice.Seeded
		src.Reset(seed)
		p := byzantine.Draw(&src, &a, given)
		for c.Reset(&p, &src); c.Step(); {
		}
		return shared > 20
	})
}
