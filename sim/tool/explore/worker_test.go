package explore

import (
	"math"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
)

// yielding makes workers take turns every few steps, however few CPUs there are.
func yielding(newCluster func() *cluster.Cluster) func() *cluster.Cluster {
	return func() *cluster.Cluster {
		c := newCluster()
		events := 0
		c.SetTrace(func(*trace.Event) {
			if events%16 == 0 {
				runtime.Gosched()
			}
			events++
		})
		return c
	}
}

func tiny(t *testing.T) *config.Params {
	p := small(t, "replies")
	p.Callers = 1
	return p
}

func TestWorkersAgree(t *testing.T) {
	want := check(newCluster, tiny(t), 0, Options{Workers: 1})
	require.Nil(t, want.Violation)
	require.NotZero(t, want.Rules)
	require.NotEqual(t, rule.Every, want.Rules)
	require.Equal(t, want, check(yielding(newCluster), tiny(t), 0, Options{Workers: 4}))
}

func TestCounterexampleDoesNotDependOnWorkers(t *testing.T) {
	faulty := func() *cluster.Cluster { return cluster.New(core.New(notFoundForReleased)) }
	want := check(faulty, tiny(t), 0, Options{Workers: 1})
	require.NotNil(t, want.Violation)
	require.Equal(t, want, check(yielding(faulty), tiny(t), 0, Options{Workers: 4}))
}

// A worker finds a cycle even if other workers have opened all of its states, and does not take those for a cycle.
func TestCycleThroughOpenStates(t *testing.T) {
	spinner := core.New(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return spinning{Core: core}, err
	})
	cyclic := func() *cluster.Cluster { return cluster.New(spinner) }
	for fails, newCluster := range map[bool]func() *cluster.Cluster{false: newCluster, true: cyclic} {
		opts := Options{StatesMax: 10, DepthMax: MaxDepth}
		s := &search{newCluster: newCluster, params: tiny(t), opts: opts, stepsMax: math.MaxUint64}
		(&worker{search: s}).work() // halts and leaves its path open
		require.True(t, s.halted.Load())

		s.opts.StatesMax = math.MaxInt
		for range 3 {
			s.halted.Store(false)
			w := &worker{search: s}
			w.work()
			require.Equal(t, fails, w.report.Violation != nil)
		}
		if !fails {
			require.EqualValues(t, check(newCluster, tiny(t), 0, Options{}).States, s.states.Load())
		}
	}
}

func TestPanicOfAnyWorkerPropagates(t *testing.T) {
	for nth := range int32(4) {
		var made atomic.Int32
		newCluster := func() *cluster.Cluster {
			if made.Add(1) == nth+1 {
				panic("once")
			}
			return newCluster()
		}
		require.PanicsWithValue(t, "once", func() { check(yielding(newCluster), tiny(t), 0, Options{Workers: 4}) })
	}
}

// Counts that differ mean that two states with the same encoding have different successors.
func TestStatesDoNotDependOnSearchOrder(t *testing.T) {
	p := small(t, "reconnects")
	want := check(newCluster, p, 0, Options{Workers: 1})
	require.Equal(t, want, check(yielding(newCluster), p, 0, Options{Workers: 3}))
}

// uncopyable and unencodable are cores that panic in the client package, outside a step.
type (
	uncopyable  struct{ demux.Core }
	unencodable struct{ demux.Core }
)

func (c uncopyable) CopyFrom(demux.Core) { c.Core.CopyFrom(nil) }

func (unencodable) AppendState(now demux.Time, dst []byte) []byte {
	return (*demux.Machine)(nil).AppendState(now, dst)
}

func TestClientPanicOutsideStepIsAViolation(t *testing.T) {
	for _, wrap := range []func(demux.Core) demux.Core{
		func(c demux.Core) demux.Core { return uncopyable{c} },
		func(c demux.Core) demux.Core { return unencodable{c} },
	} {
		faulty := core.New(func(o demux.Options) (demux.Core, error) {
			c, err := demux.New(o)
			return wrap(c), err
		})
		scope := sim.Spec{Scenario: "replies"}
		r, err := Run(faulty, scope, Options{})
		require.NoError(t, err)
		require.NotNil(t, r.Violation)
		require.Equal(t, adapter.PropertyPanic, r.Violation.Property)

		require.Equal(t, sim.Violation, replayed(t, r.Violation, faulty, scope).Verdict)
	}
}

// uncopied is a core whose copies keep their old state.
type uncopied struct{ demux.Core }

func (uncopied) CopyFrom(demux.Core) {}

func TestWrongCopyIsBlamedOnTheClient(t *testing.T) {
	r, err := Run(core.New(func(o demux.Options) (demux.Core, error) {
		c, err := demux.New(o)
		return uncopied{c}, err
	}), sim.Spec{Scenario: "close"}, Options{})
	require.NoError(t, err)
	require.Equal(t, adapter.PropertyDeterminism, r.Violation.Property)
}

func TestCollisionProbability(t *testing.T) {
	r := Report{States: 1 << 20, Steps: 5<<20 + 3, Terminal: 1, Symmetric: 2}
	require.Equal(t, 0x1p-22, r.CollisionProbability())
	require.Zero(t, Report{States: 1}.CollisionProbability())
}
