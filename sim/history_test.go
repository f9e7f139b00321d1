package sim

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/history"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// With the invariants off, the history alone exposes a client that claims to know too much.
func TestHistoryAloneDetectsFalseClaims(t *testing.T) {
	claims := map[demux.Outcome]demux.Outcome{demux.Indeterminate: demux.NotSent, demux.Busy: demux.TimedOut}
	for from, to := range claims {
		newCore := demuxtest.New(func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := core.Step(now, in)
			for i := range effects {
				if e := &effects[i]; e.Outcome == from && e.Attempts == 0 { // only releases have tries
					e.Outcome = to
				}
			}
			return effects
		})

		r := NewRunner(core.New(newCore))
		s := Spec{Scenario: "capacity", Ops: 64, Checks: spec.CheckLinearizability}
		seedtest.Find(t, 10_000, fmt.Sprintf("exposes %v instead of %v", to, from), func(seed uint64) bool {
			res, err := r.Run(seed, Config{Spec: s})
			require.NoError(t, err)
			return res.Property == checker.TimedOutWhileFree
		})
	}
}

func TestHistoryFileKeepsVerdict(t *testing.T) {
	r := NewRunner(nil)
	for seed := range long.N[uint64](30, 1000) {
		_, err := r.Run(seed, Config{Ops: long.N(40, 0)})
		require.NoError(t, err)
		var file bytes.Buffer
		require.NoError(t, history.WriteText(&file, r.history.History()))
		h, err := history.Read(&file)
		require.NoError(t, err, "seed %d", seed)

		want, got := checker.Check(r.history.History()), checker.Check(h)
		require.Equal(t, want.Verdict, got.Verdict, "seed %d", seed)
		require.Equal(t, want.Property, got.Property, "seed %d", seed)
		require.Equal(t, r.history.History().Header, h.Header)
	}
}
