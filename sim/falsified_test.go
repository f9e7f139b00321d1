package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// change changes one outcome that a client reports.
type change struct {
	name  string
	from  demux.Outcome
	apply func(*demux.Effect)
	// byHistory is set if the linearizability checker detects the change in some runs.
	byHistory bool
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
	{"busy instead of granted", demux.Granted, to(demux.Busy), true},
	{"timed out instead of granted", demux.Granted, to(demux.TimedOut), true},
	{"indeterminate instead of granted", demux.Granted, to(demux.Indeterminate), false},
	{"another token", demux.Granted, func(e *demux.Effect) { e.Token-- }, true},
	{"another lease", demux.Granted, func(e *demux.Effect) { e.Lease += 60_000 }, true},
	{"granted instead of timed out", demux.TimedOut, inventing(3), true},
	{"granted instead of busy", demux.Busy, inventing(3), true},
	{"busy instead of timed out", demux.TimedOut, to(demux.Busy), false},
	{"timed out instead of busy", demux.Busy, to(demux.TimedOut), true},
	{"not found instead of released", demux.Released, to(demux.NotFound), true},
	{"indeterminate instead of released", demux.Released, to(demux.Indeterminate), false},
	{"not sent instead of released", demux.Released, to(demux.NotSent), true},
	{"released instead of not found", demux.NotFound, to(demux.Released), true},
	{"not sent instead of indeterminate", demux.Indeterminate, to(demux.NotSent), true},
	{"timed out instead of indeterminate", demux.Indeterminate, to(demux.TimedOut), true},
	{"indeterminate instead of not sent", demux.NotSent, to(demux.Indeterminate), false},
	{"busy instead of not sent", demux.NotSent, to(demux.Busy), true},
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
			scenarios := []string{"calm", "swarm", "lease-edge", "capacity"}
			detects := func(seed uint64, checks spec.Checks) bool {
				applied = false
				s := Spec{Scenario: scenarios[int(seed)%len(scenarios)], Checks: checks, Ops: 40}
				res, err := r.Run(seed, Config{Spec: s, FailFast: true})
				require.NoError(t, err)
				if !applied {
					require.Equal(t, Pass, res.Verdict, "%s seed %d: %q", s.Scenario, seed, res.Evidence)
				}
				return res.Verdict == Violation
			}

			runs, found := 0, 0
			seedtest.Find(t, 2000, "brings the detected changes above three in four", func(seed uint64) bool {
				if detects(seed, spec.CheckLinearizability|spec.CheckInvariants) {
					found++
				}
				if applied {
					runs++
					require.True(t, l.byHistory || !detects(seed, spec.CheckLinearizability), "seed %d", seed)
				}
				return runs >= long.N(10, 80) && 4*found > 3*runs
			})

			if l.byHistory && long.On() { // A history shows some changes in only one run of a hundred.
				seedtest.Find(t, 20_000, "shows the change in its history", func(seed uint64) bool {
					return detects(seed, spec.CheckLinearizability)
				})
			}
		})
	}
}

// A core must not leave out the details of a result, because the invariants check only those that are there.
func TestOmittedDetailsAreFound(t *testing.T) {
	for want, omit := range map[string]func(*demux.Effect){
		"without its lease":      func(e *demux.Effect) { e.Lease = 0 },
		"count of attempts is 0": func(e *demux.Effect) { e.Attempts = 0 },
	} {
		r := NewRunner(core.New(demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := core.Step(now, in)
			for i := range effects {
				omit(&effects[i])
			}
			return effects
		})))

		var evidence []string
		seedtest.Find(t, 100, "reports a result "+want, func(seed uint64) bool {
			res, err := r.Run(seed, Config{Scenario: "capacity", Ops: 40})
			require.NoError(t, err)
			evidence = res.Evidence
			return evidence != nil
		})
		require.Contains(t, fmt.Sprint(evidence), want)
	}
}
