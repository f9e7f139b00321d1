package explore

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

func newCluster() *cluster.Cluster { return cluster.New(core.Default) }

// notFoundForReleased is a faulty core that reports a successful release as NotFound.
var notFoundForReleased = demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := core.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == demux.Released {
			effects[i].Outcome = demux.NotFound
		}
	}
	return effects
})

func scopeParams(t *testing.T, name string) *config.Params {
	s, ok := scenario.Find(name)
	require.True(t, ok)
	p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	return &p
}

// small returns a scope with fewer calls and faults, to keep tests fast.
func small(t *testing.T, name string) *config.Params {
	p := scopeParams(t, name)
	p.Rates[fault.Cancel] = 0
	p.Budgets[fault.Tamper] = min(p.Budgets[fault.Tamper], 1)
	p.Nemesis.Budget = min(p.Nemesis.Budget, 1)
	switch name {
	case "one-connection":
		p.Net.Cuts = 3
	case "reconnects":
		p.Rounds = 1
	case "lease-expiry":
		p.Clients = 1
	case "late-grant", "partial-write", "orphan", "forged-reply":
		p.Callers = 1
	case "close":
		p.Keys = p.Keys[:1]
		p.Workload.Promises = 0
	case "overtaking":
		p.Rates[fault.Split], p.Rates[fault.Join], p.Rates[fault.KeepAlive] = 0, 0, 0
	case "leader-change", "leader-changes":
		p.Nemesis.Budget = 0
	}
	return p
}

// Every scope finds a counterexample for a faulty core, and the simulator reproduces it.
func TestEveryScopeKillsMutant(t *testing.T) {
	for _, name := range long.N([]string{"queue", "replies"}, Scopes()) {
		t.Run(name, func(t *testing.T) {
			r, err := Run(core.New(notFoundForReleased), sim.Spec{Scenario: name}, Options{Workers: 1, StatesMax: 3000})
			require.NoError(t, err)
			require.NotNil(t, r.Violation)
			require.Equal(t, trace.NotFound, r.Violation.Event.Outcome)

			require.Equal(t, sim.Pass, replayed(t, r.Violation, nil, sim.Spec{Scenario: name}).Verdict)
			res := replayed(t, r.Violation, core.New(notFoundForReleased), sim.Spec{Scenario: name})
			require.Equal(t, r.Violation.Property, res.Property)
			require.Equal(t, r.Violation.Step, res.Steps)
			if !r.Violation.Shortest {
				return // the limit stopped the search for a shorter path
			}

			tooShallow := Options{DepthMax: int(r.Violation.Step) - 1}
			shallow, err := Run(core.New(notFoundForReleased), sim.Spec{Scenario: name}, tooShallow)
			require.NoError(t, err)
			require.Nil(t, shallow.Violation)
			require.Equal(t, LimitDepth, shallow.Limit)
		})
	}
}

// A few small scopes are enough to reach every basic rule.
func TestScopesReachEveryBasicRule(t *testing.T) {
	long.Only(t)
	var reached rule.Set
	for _, name := range []string{"queue", "handshake", "orphan", "forged-reply"} {
		r, err := Run(nil, sim.Spec{Scenario: name}, Options{})
		require.NoError(t, err)
		require.Nil(t, r.Violation, name)
		reached |= r.Rules
	}
	for _, r := range rule.Contract {
		require.True(t, r.Kind != rule.Basic || reached&rule.SetOf(r.ID) != 0, r.ID)
	}
}

// The faulty core breaks both rules, depending on when the reply arrives.
func TestChecksSelectTheInvariant(t *testing.T) {
	for _, id := range []string{"match", "register-first"} {
		s := sim.Spec{Scenario: "queue", Checks: spec.Checks(rule.SetOf(id))}
		r, err := Run(core.New(notFoundForReleased), s, Options{StatesMax: long.N(3000, 0)})
		require.NoError(t, err)
		require.NotNil(t, r.Violation, id)
		require.NotZero(t, r.Violation.Rules&rule.SetOf(id), id)
	}
}

// Porcupine alone finds the wrong outcome, and the simulator agrees.
func TestHistoriesAreChecked(t *testing.T) {
	faulty := core.New(notFoundForReleased)
	s := sim.Spec{Scenario: "orphan", Calls: 1, Checks: spec.CheckLinearizability}
	r, err := Run(faulty, s, Options{})
	require.NoError(t, err)
	require.Equal(t, checker.NotFoundWhileHeld, r.Violation.Property)
	require.Equal(t, r.Violation.Property, replayed(t, r.Violation, faulty, s).Property)
}

// The history of a random run is always one that the search has checked.
func TestSearchMissesNoHistory(t *testing.T) {
	p := small(t, "close")
	opts := Options{StatesMax: math.MaxInt, DepthMax: MaxDepth}
	s := &search{newCluster: newCluster, params: p, opts: opts, stepsMax: math.MaxUint64}
	(&worker{search: s}).work()

	var history recorder.Recorder
	c := newCluster()
	c.Listen(&history)
	for seed := range long.N[uint64](200, 5000) {
		var src choice.Seeded
		src.Reset(seed)
		for c.Reset(p, &src); c.Step(); {
		}
		require.NotEqual(t, unseen, s.histories.visit(fingerprint(history.AppendHistory(nil))).status, "seed %d", seed)
	}
}

// Searches with and without symmetric states find the same combinations of outcomes.
func TestSymmetryReductionKeepsAllOutcomes(t *testing.T) {
	names := []string{"overtaking", "replies", "leader-change", "late-grant", "redirect", "notices"}
	for _, name := range long.N(names[:1], names) {
		t.Run(name, func(t *testing.T) {
			search := func(o Options) (Report, map[string]bool) {
				all := map[string]bool{}
				r := check(func() *cluster.Cluster {
					return collectOutcomes(all)
				}, small(t, name), spec.CheckInvariants, o)
				require.Nil(t, r.Violation)
				require.Equal(t, LimitNone, r.Limit)
				return r, all
			}
			reduced, some := search(Options{Workers: 1})
			full, all := search(Options{Workers: 1, noSymmetry: true})
			require.LessOrEqual(t, reduced.States, full.States)
			require.Equal(t, all, some)
		})
	}
}

// The search finds as many states as a naive breadth-first search that stores complete encodings.
func TestSearchMissesNoState(t *testing.T) {
	p := small(t, "replies")
	p.Callers = 1
	got := check(newCluster, p, spec.CheckInvariants, Options{noSymmetry: true})

	seen := map[string]bool{}
	var queue []*cluster.Cluster
	enqueue := func(c *cluster.Cluster) {
		key := string(c.AppendState(nil))
		if !seen[key] {
			seen[key] = true
			clone := newCluster()
			clone.CopyFrom(c)
			queue = append(queue, clone)
		}
	}
	next := newCluster()
	var first choice.Odometer
	for first.Next() {
		next.Reset(p, &first)
		enqueue(next)
	}
	steps := uint64(0)
	for ; len(queue) > 0; queue = queue[1:] {
		var o choice.Odometer
		for o.Next() {
			next.CopyFrom(queue[0])
			next.SetSource(&o)
			steps++
			if next.Step() {
				enqueue(next)
			}
		}
	}
	require.Equal(t, uint64(len(seen)), got.States)
	require.Equal(t, steps, got.Steps)
	require.Greater(t, len(seen), 400)
}

func TestClientPanicIsAViolation(t *testing.T) {
	nilInput := func(core demux.Core, now demux.Time, _ *demux.Input) []demux.Effect { return core.Step(now, nil) }
	r, err := Run(core.New(demuxtest.New(nilInput)), sim.Spec{Scenario: "replies"}, Options{})
	require.NoError(t, err)
	require.NotNil(t, r.Violation)
	require.Equal(t, adapter.PropertyPanic, r.Violation.Property)
	require.True(t, r.Violation.Shortest)
}

func TestOtherPanicPropagates(t *testing.T) {
	require.PanicsWithValue(t, "not the client", func() {
		check(newCluster, small(t, "replies"), 0, Options{Workers: 1, Stop: func(int) bool { panic("not the client") }})
	})
}

func TestRunRejectsInvalidArguments(t *testing.T) {
	_, err := Run(nil, sim.Spec{Scenario: "swarm"}, Options{})
	require.EqualError(t, err, `explore: unknown scope "swarm"`)

	for _, o := range []Options{{Workers: -1}, {StatesMax: -1}, {DepthMax: -1}} {
		_, err := Run(nil, sim.Spec{Scenario: "redirect"}, o)
		require.Error(t, err)
	}
}

// spinning is a core whose deadline is always due.
type spinning struct{ demux.Core }

func (r spinning) Deadline() demux.Time    { return 0 }
func (r spinning) CopyFrom(src demux.Core) { r.Core.CopyFrom(src.(spinning).Core) }

func TestCycleIsAViolation(t *testing.T) {
	for _, name := range []string{"replies", "leader-change"} {
		r := check(func() *cluster.Cluster {
			return cluster.New(core.New(func(o demux.Options) (demux.Core, error) {
				core, err := demux.New(o)
				return spinning{Core: core}, err
			}))
		}, small(t, name), 0, Options{})
		require.NotNil(t, r.Violation, name)
		require.Equal(t, property.Livelock, r.Violation.Property)
		require.True(t, r.Violation.Shortest)
	}
}

// creeping is a core that wakes up every nanosecond, so its other timers make every state new.
type creeping struct {
	demux.Core
	now demux.Time
}

func (c *creeping) Step(now demux.Time, in *demux.Input) []demux.Effect {
	c.now = now
	return c.Core.Step(now, in)
}

func (c *creeping) Deadline() demux.Time { return c.now + 1 }

func (c *creeping) CopyFrom(src demux.Core) {
	c.Core.CopyFrom(src.(*creeping).Core)
	c.now = src.(*creeping).now
}

func TestEndlessPathIsALivelock(t *testing.T) {
	faulty := core.New(func(o demux.Options) (demux.Core, error) {
		c, err := demux.New(o)
		return &creeping{Core: c}, err
	})
	s := sim.Spec{Scenario: "waiters", Checks: spec.CheckLinearizability} // The timer also breaks rule shut-down.
	r, err := Run(faulty, s, Options{Workers: 1, StatesMax: 2 * MaxDepth})
	require.NoError(t, err)
	require.Equal(t, property.Livelock, replayed(t, r.Violation, faulty, s).Property)
}

func TestLimits(t *testing.T) {
	p := small(t, long.N("overtaking", "replies"))
	full := check(newCluster, p, 0, Options{})
	require.Equal(t, LimitNone, full.Limit)
	require.Equal(t, full, check(newCluster, p, 0, Options{}), "the same search has the same report")

	r := check(newCluster, p, 0, Options{DepthMax: full.Depth + 1})
	require.Equal(t, LimitNone, r.Limit, "no path is so long")
	require.Equal(t, full.States, r.States)
	r = check(newCluster, p, 0, Options{DepthMax: 5})
	require.Equal(t, LimitDepth, r.Limit)
	require.Equal(t, 5, r.Depth)
	r = check(newCluster, p, 0, Options{StatesMax: 1000})
	require.Equal(t, LimitStates, r.Limit)
	require.Equal(t, uint64(1001), r.States)
	r = check(newCluster, p, 0, Options{Workers: 1, Stop: func(int) bool { return true }})
	require.Equal(t, LimitStop, r.Limit)
}

// BenchmarkStates visits 200,000 states of one scope. Run it with -cpu 1,2 to see how the search scales.
func BenchmarkStates(b *testing.B) {
	s, _ := scenario.Find("late-grant")
	p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	states := uint64(0)
	b.ReportAllocs()
	for b.Loop() {
		states += check(newCluster, &p, 0, Options{StatesMax: 200_000}).States
	}
	b.ReportMetric(float64(states)/b.Elapsed().Seconds(), "states/s")
}

// replayed returns the replay of v's counterexample on the given core. A panic may be in the code that copies it.
func replayed(t *testing.T, v *Violation, a *adapter.Adapter, scope sim.Spec) sim.Result {
	c := sim.Config{Repeat: v.Property == adapter.PropertyPanic}
	run, err := v.Recording(scope).File.Replay(sim.NewRunner(a), c)
	require.NoError(t, err)
	return run.Result
}
