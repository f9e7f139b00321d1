package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
)

// With the invariants off, the history alone exposes a client that claims to know too much.
func TestHistoryAloneDetectsFalseClaims(t *testing.T) {
	claims := map[demux.Outcome]demux.Outcome{demux.Indeterminate: demux.NotSent, demux.Busy: demux.TimedOut}
	for from, to := range claims {
		newCore := demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := core.Step(now, in)
			for i := range effects {
				if e := &effects[i]; e.Outcome == from && e.Tries == 0 { // only releases have tries
					e.Outcome = to
				}
			}
			return effects
		})

		r := NewRunner(core.New(newCore))
		found := false
		for seed := uint64(0); seed < 2000 && !found; seed++ {
			res, err := r.Run(seed, Config{Scenario: "capacity", Checks: CheckLinearizability})
			require.NoError(t, err)
			found = res.Property == checker.TimedOutWhileFree
		}
		require.True(t, found, "%v instead of %v", to, from)
	}
}
