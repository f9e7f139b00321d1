package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// change changes one outcome that a client reports.
type change struct {
	name  string
	from  demux.Outcome
	apply func(*demux.Effect)
	// The invariants detect the change in most runs if byInvariants is set, and the linearizability checker in some
	// runs if byHistory is set.
	byInvariants, byHistory bool
}

func to(out demux.Outcome) func(*demux.Effect) {
	return func(e *demux.Effect) {
		e.Outcome, e.Resent = out, false
		if out != demux.Granted {
			e.Token, e.Lease = 0, 0
		}
	}
}

// inventing reports a grant with a plausible token that the server never gave to this call.
func inventing(token uint64) func(*demux.Effect) {
	return func(e *demux.Effect) { e.Outcome, e.Token, e.Lease = demux.Granted, token, 4000 }
}

var changes = []change{
	{"busy instead of granted", demux.Granted, to(demux.Busy), true, true},
	{"timed out instead of granted", demux.Granted, to(demux.TimedOut), true, true},
	{"indeterminate instead of granted", demux.Granted, to(demux.Indeterminate), true, false},
	{"another token", demux.Granted, func(e *demux.Effect) { e.Token-- }, true, true},
	{"another lease", demux.Granted, func(e *demux.Effect) { e.Lease += 60_000 }, true, true},
	{"granted instead of timed out", demux.TimedOut, inventing(3), true, true},
	{"granted instead of busy", demux.Busy, inventing(3), true, true},
	{"busy instead of timed out", demux.TimedOut, to(demux.Busy), true, false},
	{"timed out instead of busy", demux.Busy, to(demux.TimedOut), true, true},
	{"not found instead of released", demux.Released, to(demux.NotFound), true, true},
	{"indeterminate instead of released", demux.Released, to(demux.Indeterminate), true, false},
	{"not sent instead of released", demux.Released, to(demux.NotSent), true, true},
	{"released instead of not found", demux.NotFound, to(demux.Released), true, true},
	{"not sent instead of indeterminate", demux.Indeterminate, to(demux.NotSent), true, true},
	{"timed out instead of indeterminate", demux.Indeterminate, to(demux.TimedOut), true, true},
	{"indeterminate instead of not sent", demux.NotSent, to(demux.Indeterminate), true, false},
	{"busy instead of not sent", demux.NotSent, to(demux.Busy), true, true},
}

// falsifying is the real core, but it changes its third outcome of a kind.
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

// The invariants detect nearly all changes, and the linearizability checker those that a history can show.
func TestFalsifiedOutcomesAreFound(t *testing.T) {
	for i := range changes {
		l := &changes[i]
		t.Run(l.name, func(t *testing.T) {
			applied := false
			newFalsifying := func(o demux.Options) (demux.Core, error) {
				core, err := demux.New(o)
				return &falsifying{Core: core, change: l, left: 3, applied: &applied}, err
			}
			r := NewRunner(core.New(newFalsifying))
			selections := [...]spec.Checks{spec.CheckLinearizability | spec.CheckInvariants, spec.CheckLinearizability}
			runs, found := 0, [len(selections)]int{}
			for _, scenario := range []string{"calm", "swarm", "lease-edge", "capacity"} {
				// A history shows some changes in one run of a hundred, so the long form goes on until it has seen one.
				owed := func() bool { return long.On() && l.byHistory && found[1] == 0 }
				for seed := uint64(0); seed < long.N[uint64](15, 50) || owed() && seed < 500; seed++ {
					for k, checks := range selections {
						applied = false
						s := Spec{Scenario: scenario, Checks: checks, Ops: 40}
						res, err := r.Run(seed, Config{Spec: s, FailFast: true})
						require.NoError(t, err)
						switch {
						case !applied:
							require.Equal(t, Pass, res.Verdict, "%s seed %d: %q", scenario, seed, res.Evidence)
						case k == 0:
							runs++
						}
						if res.Verdict == Violation {
							found[k]++
						}
					}
				}
			}
			t.Logf("%d runs, found in %v", runs, found)
			require.Positive(t, runs)
			require.Equal(t, l.byInvariants, found[0] > runs/2)
			if long.On() || !l.byHistory { // A history shows some changes so rarely that a few seeds may miss them.
				require.Equal(t, l.byHistory, found[1] > 0)
			}
		})
	}
}

// A core must not leave out the details of a result, because the invariants check only those that are there.
func TestOmittedDetailsAreFound(t *testing.T) {
	for want, omit := range map[string]func(*demux.Effect){
		"without its lease":           func(e *demux.Effect) { e.Lease = 0 },
		"without the number of tries": func(e *demux.Effect) { e.Tries = 0 },
	} {
		r := NewRunner(core.New(demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := core.Step(now, in)
			for i := range effects {
				omit(&effects[i])
			}
			return effects
		})))

		var evidence []string
		for seed := uint64(0); seed < 100 && evidence == nil; seed++ {
			res, err := r.Run(seed, Config{Spec: Spec{Scenario: "capacity"}})
			require.NoError(t, err)
			evidence = res.Evidence
		}
		require.Contains(t, fmt.Sprint(evidence), want)
	}
}
