package explore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/explore"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

func ships(o demux.Options) (demux.Core, error) { return demux.New(o) }

func worlds() *cluster.Cluster { return cluster.NewLockstep(ships) }

var busyForTimedOut = demuxtest.New(demuxtest.BusyForTimedOut)

func scope(t *testing.T, name string) *cluster.Params {
	s, ok := scenario.Find(name)
	require.True(t, ok)
	p := s.Draw(&choice.Replay{})
	return &p
}

// small is a scope with fewer calls and faults, for searches of less than a second.
func small(t *testing.T, name string) *cluster.Params {
	p := scope(t, name)
	p.Workload.CancelProb = 0
	p.Server.Byzantine.Budget = min(p.Server.Byzantine.Budget, 1)
	p.Nemesis.Budget = min(p.Nemesis.Budget, 1)
	switch name {
	case "one-connection":
		p.Net.Cuts = 3
	case "late-grant":
		p.Callers = 1
	case "leader-change", "leader-changes":
		p.Nemesis.Budget = 0
	}
	return p
}

// The search of every scope finds a planted bug by the shortest path, and a run with the same answers fails in the
// same way.
func TestPlantedBugIsFound(t *testing.T) {
	for i := range scenario.Scopes {
		name := scenario.Scopes[i].Name
		t.Run(name, func(t *testing.T) {
			newWorld := func() *cluster.Cluster { return cluster.NewLockstep(busyForTimedOut) }
			r := explore.Run(newWorld, scope(t, name), explore.Options{StatesMax: 10_000})
			require.NotNil(t, r.Violation)
			require.Equal(t, sim.Divergence, r.Violation.Property)

			var picks choice.Replay
			picks.Reset(r.Violation.Draws)
			res, err := sim.NewRunnerOf(busyForTimedOut).Run(0, sim.Config{Scenario: name, Source: &picks})
			require.NoError(t, err)
			require.Nil(t, picks.Divergence())
			require.Zero(t, picks.Left())
			require.Equal(t, r.Violation.Property, res.Property)
			require.Equal(t, r.Violation.Step, res.Steps)
			if !r.Violation.Shortest {
				return // the limit ended the search for a shorter path
			}
			shallow := explore.Run(newWorld, scope(t, name), explore.Options{DepthMax: int(r.Violation.Step) - 1})
			require.Nil(t, shallow.Violation)
			require.Equal(t, explore.LimitDepth, shallow.Limit)
		})
	}
}

// Searches with and without symmetric states find the same combinations of outcomes.
func TestSymmetryLeavesNothingOut(t *testing.T) {
	for _, name := range []string{"leader-change", "late-grant", "replies", "redirect", "notices"} {
		t.Run(name, func(t *testing.T) {
			search := func(o explore.Options) (explore.Report, map[string]bool) {
				all := map[string]bool{}
				r := explore.Run(func() *cluster.Cluster {
					return cluster.New(ships, append(invariant.All(), &outcomes{all: all})...)
				}, small(t, name), o)
				require.Nil(t, r.Violation)
				require.Equal(t, explore.LimitNone, r.Limit)
				return r, all
			}
			reduced, some := search(explore.Options{})
			whole, all := search(explore.Options{NoSymmetry: true})
			require.LessOrEqual(t, reduced.States, whole.States)
			require.Equal(t, all, some)
		})
	}
}

// The state of the specification follows from that of a client that does the same: a search beside the specification
// visits as many states as one of the client alone. It encodes both all the same, so that a client that forgets
// something is found.
func TestSpecificationAddsNoStates(t *testing.T) {
	for i := range scenario.Scopes {
		name := scenario.Scopes[i].Name
		beside := explore.Run(worlds, small(t, name), explore.Options{})
		client := func() *cluster.Cluster { return cluster.New(ships, invariant.All()...) }
		alone := explore.Run(client, small(t, name), explore.Options{})
		require.Equal(t, alone.States, beside.States, name)
	}
}

// A search meets as many states as one that is breadth first and keeps whole encodings.
func TestSearchMissesNoState(t *testing.T) {
	p := small(t, "replies")
	p.Callers = 1
	got := explore.Run(worlds, p, explore.Options{NoSymmetry: true})

	seen := map[string]bool{}
	var queue []*cluster.Cluster
	meet := func(w *cluster.Cluster) {
		key := string(w.AppendState(nil))
		if !seen[key] {
			seen[key] = true
			c := worlds()
			c.CopyFrom(w)
			queue = append(queue, c)
		}
	}
	next := worlds()
	var first choice.Odometer
	for first.Next() {
		next.Reset(p, &first)
		meet(next)
	}
	steps := uint64(0)
	for ; len(queue) > 0; queue = queue[1:] {
		var o choice.Odometer
		for o.Next() {
			next.CopyFrom(queue[0])
			next.SetSource(&o)
			steps++
			if next.Step() {
				meet(next)
			}
		}
	}
	require.Equal(t, uint64(len(seen)), got.States)
	require.Equal(t, steps, got.Steps)
	require.Greater(t, len(seen), 400)
}

func TestPanicIsAViolation(t *testing.T) {
	panics := func(demux.Core, demux.Time, *demux.Input) []demux.Effect { panic("planted") }
	newWorld := func() *cluster.Cluster { return cluster.NewLockstep(demuxtest.New(panics)) }
	known := func(what any) *trace.Failure {
		return &trace.Failure{Property: "panic", Notes: []string{what.(string)}}
	}
	r := explore.Run(newWorld, small(t, "replies"), explore.Options{Panicked: known})
	require.NotNil(t, r.Violation)
	require.Equal(t, []string{"planted"}, r.Violation.Evidence)
	require.True(t, r.Violation.Shortest)
	unknown := func(any) *trace.Failure { return nil }
	require.PanicsWithValue(t, "planted", func() {
		explore.Run(newWorld, small(t, "replies"), explore.Options{Panicked: unknown})
	})
}

// restless is a client that always asks for a timer now.
type restless struct{ demux.Core }

func (r restless) Deadline() demux.Time    { return 0 }
func (r restless) CopyFrom(src demux.Core) { r.Core.CopyFrom(src.(restless).Core) }

func TestCycleIsAViolation(t *testing.T) {
	for _, name := range []string{"replies", "leader-change"} {
		r := explore.Run(func() *cluster.Cluster {
			return cluster.New(func(o demux.Options) (demux.Core, error) {
				core, err := demux.New(o)
				return restless{core}, err
			})
		}, small(t, name), explore.Options{})
		require.NotNil(t, r.Violation, name)
		require.Equal(t, explore.Livelock, r.Violation.Property)
		require.True(t, r.Violation.Shortest)
	}
}

func TestLimits(t *testing.T) {
	p := small(t, "replies")
	whole := explore.Run(worlds, p, explore.Options{})
	require.Equal(t, explore.LimitNone, whole.Limit)
	require.Equal(t, whole, explore.Run(worlds, p, explore.Options{}), "the same search has the same report")

	r := explore.Run(worlds, p, explore.Options{DepthMax: whole.Depth + 1})
	require.Equal(t, explore.LimitNone, r.Limit, "no path is so long")
	require.Equal(t, whole.States, r.States)
	r = explore.Run(worlds, p, explore.Options{DepthMax: 5})
	require.Equal(t, explore.LimitDepth, r.Limit)
	require.Equal(t, 5, r.Depth)
	r = explore.Run(worlds, p, explore.Options{StatesMax: 1000})
	require.Equal(t, explore.LimitStates, r.Limit)
	require.Equal(t, uint64(1001), r.States)
	r = explore.Run(worlds, p, explore.Options{Stop: func(int) bool { return true }})
	require.Equal(t, explore.LimitStop, r.Limit)
}

// BenchmarkStates visits 200,000 states of one scope.
func BenchmarkStates(b *testing.B) {
	s, _ := scenario.Find("late-grant")
	p := s.Draw(&choice.Replay{})
	states := uint64(0)
	b.ReportAllocs()
	for b.Loop() {
		states += explore.Run(worlds, &p, explore.Options{StatesMax: 200_000}).States
	}
	b.ReportMetric(float64(states)/b.Elapsed().Seconds(), "states/s")
}
