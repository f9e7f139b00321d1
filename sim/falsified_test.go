package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/sim/internal/cluster"
)

// change changes one outcome that a client reports.
type change struct {
	name  string
	from  demux.Outcome
	apply func(*demux.Effect)
	// If the specification had the same bug, the audits would notice it in most worlds (audited), and the judges of the
	// history in some (seen).
	// What B, T and a lost reply say of a lock is that nothing is known to have happened: no history contradicts that.
	audited, seen bool
}

func to(out demux.Outcome) func(*demux.Effect) {
	return func(e *demux.Effect) {
		e.Outcome, e.Resent = out, false
		if out != demux.Granted {
			e.Token, e.Lease = 0, 0
		}
	}
}

// inventing grants a token that is near to those given out.
func inventing(token uint64) func(*demux.Effect) {
	return func(e *demux.Effect) { e.Outcome, e.Token, e.Lease = demux.Granted, token, 4000 }
}

var changes = []change{
	{"busy where granted", demux.Granted, to(demux.Busy), true, false},
	{"timed out where granted", demux.Granted, to(demux.TimedOut), true, false},
	{"indeterminate where granted", demux.Granted, to(demux.Indeterminate), true, false},
	{"another token", demux.Granted, func(e *demux.Effect) { e.Token-- }, true, true},
	{"another lease", demux.Granted, func(e *demux.Effect) { e.Lease += 60_000 }, true, true},
	{"granted where timed out", demux.TimedOut, inventing(3), true, true},
	{"granted where busy", demux.Busy, inventing(3), true, true},
	{"busy where timed out", demux.TimedOut, to(demux.Busy), true, false},
	{"timed out where busy", demux.Busy, to(demux.TimedOut), true, false},
	{"not found where released", demux.Released, to(demux.NotFound), true, true},
	{"indeterminate where released", demux.Released, to(demux.Indeterminate), true, false},
	{"not sent where released", demux.Released, to(demux.NotSent), true, true},
	{"released where not found", demux.NotFound, to(demux.Released), true, true},
	{"resent where once", demux.NotFound, func(e *demux.Effect) { e.Resent = !e.Resent }, false, false},
	{"not sent where indeterminate", demux.Indeterminate, to(demux.NotSent), true, true},
	{"timed out where indeterminate", demux.Indeterminate, to(demux.TimedOut), true, true},
	{"indeterminate where not sent", demux.NotSent, to(demux.Indeterminate), false, true},
	{"busy where not sent", demux.NotSent, to(demux.Busy), true, true},
}

// falsifying is the core that ships, but it changes its third outcome of a kind.
type falsifying struct {
	demux.Core
	change  *change
	left    int
	applied *bool
}

func (l *falsifying) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := l.Core.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Kind == demux.EffectComplete && e.Outcome == l.change.from {
			if l.left--; l.left == 0 {
				l.change.apply(e)
				*l.applied = true
			}
		}
	}
	return effects
}

func (l *falsifying) Reset(o demux.Options) {
	l.Core.Reset(o)
	l.left = 3
}

// The specification notices each change in the same step. Without it the audits notice nearly all, and the judges of
// the history what a history can show.
func TestFalsifiedOutcomesAreFound(t *testing.T) {
	for i := range changes {
		l := &changes[i]
		t.Run(l.name, func(t *testing.T) {
			applied := false
			newFalsifying := func(o demux.Options) (demux.Core, error) {
				core, err := demux.New(o)
				return &falsifying{Core: core, change: l, left: 3, applied: &applied}, err
			}
			runners := [...]*Runner{
				newRunner(func() *cluster.Cluster { return NewCluster(newFalsifying) }),
				newRunner(func() *cluster.Cluster { return cluster.New(newFalsifying, invariant.All()...) }),
				newRunner(func() *cluster.Cluster { return cluster.New(newFalsifying) }),
			}
			worlds, found := 0, [len(runners)]int{}
			for _, scenario := range []string{"calm", "swarm", "lease-edge", "capacity"} {
				for seed := range uint64(50) {
					for k, r := range runners {
						applied = false
						res, err := r.Run(seed, Config{Scenario: scenario})
						require.NoError(t, err)
						switch {
						case !applied:
							require.Equal(t, Pass, res.Verdict, "%s seed %d: %q", scenario, seed, res.Evidence)
						case k == 0:
							worlds++
							require.Equal(t, Divergence, res.Property, "%s seed %d", scenario, seed)
						}
						if res.Verdict == Violation || res.Property == checker.Invalid.String() {
							found[k]++
						}
					}
				}
			}
			t.Logf("%d worlds, found in %v", worlds, found)
			require.Positive(t, worlds)
			require.Equal(t, worlds, found[0])
			require.Equal(t, l.audited, found[1] > worlds/2)
			require.Equal(t, l.seen, found[2] > 0)
		})
	}
}
