package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// The run goes on after the server's fault even with FailFast, so that "ticketsim run" sees what a sweep saw.
func TestSelfTestGoesOn(t *testing.T) {
	r := NewRunner(nil)
	rejected := uint64(0)
	seedtest.Find(t, 1000, "brings the rejected histories above one in two", func(seed uint64) bool {
		c := Config{Scenario: "held-grant-not-found"}
		whole, err := r.Run(seed, c)
		require.NoError(t, err)
		require.False(t, whole.Fails())
		rejected += whole.Summary.Rejected

		c.FailFast = true
		fast, err := r.Run(seed, c)
		require.NoError(t, err)
		require.True(t, whole.SameRun(&fast))
		require.Equal(t, whole.Summary, fast.Summary)
		return rejected > max(15, seed/2) // About two in three are rejected.
	})
}

// A miss is an internal error, so no other fault may keep one of the self-test from breaking its assumption.
func TestSelfTestSurvivesOtherFaults(t *testing.T) {
	r := NewRunner(nil)
	for _, s := range &scenario.All {
		if s.Breaks == fault.None {
			continue
		}
		for g := range fault.Groups {
			c := Config{Scenario: s.Name, Faults: g.String()}
			for seed := range long.N[uint64](1, 20) {
				res, err := r.Run(seed, c)
				require.NoError(t, err)
				require.False(t, res.Fails(), "seed %d of %s: %s", seed, res.Label(), res.ID())
			}
		}
	}
}

func TestClientIsBlamedOnlyBeforeServerFault(t *testing.T) {
	denyRelease := func(effects []demux.Effect) {
		for i := range effects {
			if e := &effects[i]; e.Outcome == demux.Released {
				e.Outcome = demux.NotFound
			}
		}
	}

	for name, c := range map[string]struct {
		checks spec.Checks
		bug    func([]demux.Effect)
	}{
		"invariants": {spec.CheckInvariants, denyRelease},
		"history":    {spec.CheckLinearizability, denyRelease},
	} {
		for _, after := range []bool{false, true} {
			var broken, misbehaved bool
			r := NewRunner(core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
				effects := m.Step(now, in)
				if broken == after {
					misbehaved = true
					c.bug(effects)
				}
				return effects
			})))
			config := Config{Scenario: "denial-by-old-leader", Checks: c.checks}
			config.Event = func(e *trace.Event) { broken = broken || e.Fault == fault.DenialByOldLeader }

			excused, stands := 0, 0
			what := fmt.Sprintf("has both a server fault and a client bug (%s, after: %t)", name, after)
			seedtest.Find(t, 1000, what, func(seed uint64) bool {
				broken, misbehaved = false, false
				res, err := r.Run(seed, config)
				require.NoError(t, err)
				if after {
					require.False(t, res.Fails(), "%s, seed %d: %s", name, seed, res.ID())
					require.Empty(t, res.Violations, name)
				}
				if misbehaved && res.Verdict == Assumption {
					excused++
				}
				if res.Verdict == Violation && broken {
					stands++
				}
				return seed >= 30 && (after && excused > 0 || !after && stands > 0)
			})
		}
	}
}

// A fragile client has a bug that shows only once *triggered is true.
type fragile struct {
	*core.Client
	triggered *bool
	bug       string
}

func (c fragile) has(bug string) bool { return *c.triggered && c.bug == bug }

func (c fragile) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	switch {
	case c.has("panic"):
		panic("bug")
	case c.has("returns") && in.Kind == adapter.Acquire:
		return nil, nil
	}
	return c.Client.Step(now, in)
}

func (c fragile) Deadline() trace.Time {
	if c.has("quiescence") {
		return 0
	}
	return c.Client.Deadline()
}

func (c fragile) Findings() []*trace.Failure {
	if c.has("leak") {
		return []*trace.Failure{{Property: "leak", Site: "sockets"}, {Property: "leak", Site: "goroutines"}}
	}
	return nil
}

func fragileRunner(bug string, triggered *bool) *Runner {
	a := *core.Default
	a.New = func() adapter.Client { return fragile{core.Default.New().(*core.Client), triggered, bug} }
	return NewRunner(&a)
}

func TestServerFaultDoesNotExemptBugsInsideTheClient(t *testing.T) {
	for _, bug := range []string{"panic", "returns", "quiescence", "leak"} {
		var triggered bool
		config := Config{Scenario: "held-grant-not-found"}
		config.Event = func(e *trace.Event) {
			triggered = triggered || e.Fault != fault.None && e.Fault.Row().Breaks != ""
		}

		r := fragileRunner(bug, &triggered)
		seedtest.Find(t, 1000, "fails with "+bug, func(seed uint64) bool {
			triggered = false
			res, err := r.Run(seed, config)
			require.NoError(t, err)
			return res.Verdict == Violation && res.Property == bug
		})
	}
}
