package explore

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// The search takes the transitions of only one of the states that share a fingerprint. The tests of this file take
// those of the others too, and require the same successors. If they differ, the search either misses states, or counts
// a number of them that depends on its order.

var (
	statesMax = flag.Int("large-states", 0, "search each large scope up to this many states, and the others completely")
	salts     = flag.Int("salts", 1, "erratic cores for each scope")
	paths     = flag.Int("paths", 0, "random paths through each scope for each of them, instead of the default")
)

// bothFingerprints select the fingerprint with the history and that without it.
var bothFingerprints = []spec.Checks{0, spec.CheckInvariants}

func TestRevisitedStatesHaveEqualSuccessors(t *testing.T) {
	// Two scopes that are small enough for the long form to search completely.
	for _, name := range []string{"overdue", "handshake"} {
		newAudit(t, core.Default, scopeParams(t, name), 0).search(long.N(1500, math.MaxInt))
	}
	if !long.On() && *statesMax == 0 {
		return
	}

	for _, name := range Scopes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			limit := cmp.Or(*statesMax, 3000)
			if *statesMax > 0 && !IsLarge(name) {
				limit = math.MaxInt
			}
			for _, checks := range bothFingerprints {
				a := newAudit(t, core.Default, scopeParams(t, name), checks)
				a.search(limit)
				t.Logf("%v: %d states, %d revisits", checks, len(a.seen), a.revisits)
				require.NotZero(t, a.revisits)
			}
		})
	}
}

// Random paths come to the parts of a scope that a bounded search does not. Their cores make mistakes, because much of
// what the invariant checker remembers matters only then.
func TestRandomPathsHaveEqualSuccessors(t *testing.T) {
	for _, scope := range scenario.Scopes {
		t.Run(scope.Name, func(t *testing.T) {
			t.Parallel()
			for salt := range byte(*salts) {
				faulty := core.New(func(o demux.Options) (demux.Core, error) {
					m, err := demux.New(o)
					return &erratic{Core: m, salt: salt}, err
				})
				p := scope.Draw(&choice.Replay{}, faulty, spec.Spec{})
				for _, checks := range bothFingerprints {
					newAudit(t, faulty, &p, checks).walk(cmp.Or(*paths, long.N(3, 100)))
				}
			}
		})
	}
}

// The encoding also covers what no scope has so far: latency, pauses and crashes of clients.
func TestOtherFaultsHaveEqualSuccessors(t *testing.T) {
	for _, p := range []*config.Params{withLatency(), withProcessFault()} {
		for _, checks := range bothFingerprints {
			a := newAudit(t, core.Default, p, checks)
			walks := long.N(100, 300)
			a.walk(walks)
			require.Greater(t, a.revisits, walks*2/3, "paths must converge")
		}
	}
}

// withLatency returns parameters with a small state space: two callers compete for one lock on one node.
func withLatency() *config.Params {
	s, _ := scenario.Find("calm")
	p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	p.Nodes = 1
	p.Clients = 1
	p.Callers = 2
	p.Ops = 0
	p.Rounds = 1
	p.Keys = []string{"a"}
	p.Net.Conns = 3
	p.Instants = 1
	p.Net.DelayMin = clock.Millisecond
	p.Net.DelayMax = 2 * clock.Millisecond
	p.Rates[fault.Cancel] = choice.ProbOne / 2
	return &p
}

// withProcessFault extends withLatency by pauses, client crashes and nodes that ignore their input.
func withProcessFault() *config.Params {
	p := withLatency()
	p.Nodes = 2
	p.Net.Conns = 4
	p.Nemesis = config.NemesisParams{
		Budget: 1,
		Every:  config.Window{Min: clock.Millisecond, Max: 3 * clock.Millisecond},
		Pause:  config.Window{Min: 2 * clock.Millisecond, Max: 9 * clock.Millisecond},
	}
	p.Rates[fault.PauseNode] = 1
	p.Rates[fault.PauseClient] = 1
	p.Rates[fault.ClientCrash] = 1
	p.Server.Election = config.Window{Min: clock.Millisecond, Max: clock.Millisecond}
	p.Rates[fault.IgnoreInput] = 1
	return p
}

// erratic is a core that makes mistakes in some states. Which, follows from its encoding.
type erratic struct {
	demux.Core
	salt byte
	late demux.Time // by how much its timer fires late
}

func (c *erratic) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Core.Step(now, in)
	dice := xxhash.Sum64(c.AppendState(now, []byte{c.salt}))
	c.late = 0
	switch i := int(dice>>40) % max(1, len(effects)); {
	case dice%128 == 0:
		c.late = demux.Time(700 * clock.Millisecond << i)
	case len(effects) == 0:
	case dice%128 == 1:
		return slices.Delete(effects, i, i+1)
	case dice%128 == 2:
		effects[i].Outcome = []demux.Outcome{demux.NotSent, demux.Indeterminate}[dice>>32&1]
	}
	return effects
}

func (c *erratic) Deadline() demux.Time { return min(c.Core.Deadline(), demux.Never-c.late) + c.late }

func (c *erratic) CopyFrom(src demux.Core) {
	c.Core.CopyFrom(src.(*erratic).Core)
	c.late = src.(*erratic).late
}

// An audit compares the successors of states with equal fingerprints. It takes its nodes and their fingerprints from a
// worker of the real search.
type audit struct {
	t        *testing.T
	w        *worker
	next     *node            // scratch space for a successor
	seen     map[uint64]visit // the first state with each fingerprint
	revisits int              // how often another path has come to a state in seen
}

// A visit is a state that an audit has come to, by a path of so many steps.
type visit struct {
	successors uint64 // a hash
	path       *trail
	steps      int64
}

// A trail is the draws of a path, as a list of its transitions from the last to the first.
type trail struct {
	draws  []choice.Draw
	before *trail
}

func newAudit(t *testing.T, a *adapter.Adapter, p *config.Params, checks spec.Checks) *audit {
	scope, _ := scenario.Find(p.Scenario)
	newCluster := func() *cluster.Cluster { return cluster.New(a) }
	w := &worker{search: &search{newCluster: newCluster, params: p, goal: scope.Goal, checks: checks}}
	return &audit{t: t, w: w, next: w.newNode(), seen: map[uint64]visit{}}
}

// search visits the states depth-first, until it has seen all or the given number.
func (a *audit) search(statesMax int) {
	var descend func(depth int, path *trail)
	descend = func(depth int, path *trail) {
		from := a.w.at(depth)
		if isNew := a.visit(from, path, int64(depth)); !isNew || from.cluster.StartedOutOfOrder() {
			return
		}
		var choices choice.Odometer
		for len(a.seen) < statesMax && choices.Next() {
			if step(from, a.w.at(depth+1), &choices) {
				descend(depth+1, &trail{slices.Clone(choices.Draws()), path})
			}
		}
	}

	var choices choice.Odometer
	for len(a.seen) < statesMax && choices.Next() {
		a.w.at(0).cluster.Reset(a.w.params, &choices)
		descend(0, &trail{draws: slices.Clone(choices.Draws())})
	}
}

// walk visits the states of random paths.
func (a *audit) walk(paths int) {
	n := a.w.at(0)
	walked := map[uint64]bool{} // hashes of traces; a path that repeats the start of another is no revisit
	for seed := range uint64(paths) {
		var src choice.Seeded
		src.Reset(seed)
		recorded := choice.Recorder{Source: &src}
		c := n.cluster
		for c.Reset(a.w.params, &recorded); c.Step() && c.Failures() == nil && c.Steps() < 200; {
			if !walked[c.Hash()] {
				walked[c.Hash()] = true
				a.visit(n, &trail{draws: recorded.Draws}, c.Steps())
			}
		}
	}
}

// step makes to the successor of from that the draws of src select. It returns false if from has no step.
func step(from, to *node, src choice.Source) bool {
	to.cluster.CopyFrom(from.cluster)
	to.history.CopyFrom(&from.history)
	to.arrival.reset()
	to.cluster.SetSource(src)
	return to.cluster.Step()
}

// visit adds the state n, and reports whether its fingerprint is new. If not, it fails the test unless n has the
// successors of the first state with that fingerprint.
func (a *audit) visit(n *node, path *trail, steps int64) (isNew bool) {
	require.Nil(a.t, a.w.setFingerprints(n))
	this := visit{a.successors(n), path, steps}
	first, ok := a.seen[n.fingerprint]
	if !ok {
		a.seen[n.fingerprint] = this
		return true
	}

	a.revisits++
	if this.successors != first.successors {
		a.t.Fatalf("these paths end in states with equal fingerprints and different successors:\n\n%s\n\n%s",
			a.describe(first), a.describe(this))
	}
	return false
}

// successors returns a hash of all that the search learns from the transitions of n.
func (a *audit) successors(n *node) uint64 {
	var e state.Encoder
	var choices choice.Odometer
	for choices.Next() {
		stepped := step(n, a.next, &choices)
		if f := a.next.cluster.Failures(); f != nil {
			e.Bytes([]byte(f[0].Property))
			continue
		}

		if stepped {
			require.Nil(a.t, a.w.setFingerprints(a.next))
			e.Uint(a.next.fingerprint)
			e.Bool(a.next.cluster.StartedOutOfOrder())
		} else {
			e.Bytes(a.next.history.AppendHistory(nil))
		}
		e.Bytes(a.next.arrival.passed)

		// The evaluations show what the checks know even while nothing fails.
		before, after := n.cluster.Score(), a.next.cluster.Score()
		for i := range (rule.OfContract &^ CannotFail).All {
			e.Uint(uint64(after.Evaluations[i] - before.Evaluations[i]))
		}
	}
	return fingerprint(e.Dst)
}

// describe returns the events of the path of v, one in a line.
func (a *audit) describe(v visit) string {
	var draws []choice.Draw
	for path := v.path; path != nil; path = path.before {
		draws = append(slices.Clip(path.draws), draws...)
	}
	var src choice.Replay
	src.Reset(draws)

	var lines []string
	c := a.w.newCluster()
	c.SetTrace(func(e *trace.Event) { lines = append(lines, fmt.Sprintf("%3d  %v", e.Step, e)) })
	for c.Reset(a.w.params, &src); c.Steps() < v.steps && c.Step(); {
	}
	return strings.Join(lines, "\n")
}
