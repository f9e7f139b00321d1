package sweep_test

import (
	"context"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

func runWithHook(t *testing.T, a *adapter.Adapter, seed uint64, onStart func(*adapter.Setup)) {
	_, err := session.New(withHook(a, onStart)).Run(seed, sim.Config{Spec: oneClient})
	require.NoError(t, err)
}

// requireKept returns r's findings. It checks that there are some, and that each would fail a night that runs no seeds.
func requireKept(t *testing.T, r *sweep.Result, buggy *adapter.Adapter) []sweep.Finding {
	findings := sweep.Findings(r)
	require.NotEmpty(t, findings)

	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(r.Dir)))
	next, err := sweep.PlanOf(dir, oneClient, sweep.Flags{}, sweep.Inputs{Client: buggy}).Run(t.Context())
	require.NoError(t, err)
	for _, f := range findings {
		failsAgain := func(g sweep.Finding) bool { return g.ID == f.ID && g.Fails() }
		require.True(t, f.Fails())
		require.True(t, slices.ContainsFunc(next.Replayed, failsAgain))
	}
	return findings
}

// A sweep runs seeds, confirms, records and shrinks a finding, and the next one replays its file. This test interrupts
// each of those runs in turn. No interruption is an error or loses the failure, and once the sweep is continued, it
// leaves the same results and files as if nothing had happened.
func TestInterruptionAtEveryStage(t *testing.T) {
	buggy, first := buggyCore(t)
	var untilFailure int // how often the first seed, which fails, starts a client
	runWithHook(t, buggy, first, func(*adapter.Setup) { untilFailure++ })

	var hasLingered bool // a client has started after the interruption

	// twice finishes two sweeps, with an interruption at the given start of a client. Later starts take the delay.
	twice := func(t *testing.T, at int, delay time.Duration) (sum sweep.Sum, files map[string]string, starts int) {
		dir := t.TempDir()
		for finished := 0; finished < 2; {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			r, err := planOf(dir, first, withHook(buggy, func(*adapter.Setup) {
				if starts++; starts == at {
					interrupt()
				}
				if ctx.Err() != nil {
					hasLingered = hasLingered || starts > at
					time.Sleep(delay)
				}
			})).Run(ctx)
			require.NoError(t, err)
			require.Equal(t, ctx.Err() != nil, r.Verdict == nil)

			switch {
			case r.Verdict != nil:
				if finished++; finished == 1 {
					sum = r.Sum
				}
			case finished == 1 && len(sweep.Findings(r)) == 0: // The replay was abandoned, and the file stays.
			case at > untilFailure:
				for _, f := range requireKept(t, r, withHook(buggy, func(*adapter.Setup) {})) {
					require.False(t, f.SeedOnly && delay == 0, "start %d: there was time to record the run", at)
				}
			}
		}
		return sum, replayFiles(t, dir), starts
	}

	wantSum, wantFiles, starts := twice(t, 0, 0)
	for n := 1; n <= starts; n++ {
		hasLingered = false
		for _, delay := range []time.Duration{0, time.Hour} {
			if delay > 0 && !hasLingered {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				sum, files, _ := twice(t, n, delay)
				require.Equal(t, wantFiles, files, "start %d", n)
				require.Equal(t, wantSum.Verdicts, sum.Verdicts, "start %d", n)
				require.Equal(t, wantSum.Findings, sum.Findings, "start %d", n)
			})
		}
	}
}

// A run goes on for thousands of steps after its failure, which takes a driver seconds.
func TestFailureInAnAbandonedRun(t *testing.T) {
	buggy, first := buggyCore(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		interrupting := core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := m.Step(now, in)
			for i := range effects {
				if effects[i].Outcome == demux.TimedOut {
					effects[i].Outcome = demux.Busy
					interrupt()
				}
			}
			return effects
		}))
		r, err := planOf(t.TempDir(), first, interrupting).Run(ctx)
		require.NoError(t, err)
		require.Zero(t, r.Seeds)
		require.False(t, requireKept(t, r, buggy)[0].SeedOnly)
	})
}

// The total covers only consecutive seeds, so it cannot count a later seed while the first one is still running.
func TestFailureBehindAnAbandonedSeed(t *testing.T) {
	buggy := core.New(demuxtest.New(func(demux.Core, demux.Time, *demux.Input) []demux.Effect { panic("bug") }))
	var ofSeed0 uint64
	runWithHook(t, buggy, 0, func(s *adapter.Setup) { ofSeed0 = s.Seed })

	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		plan := planOf(t.TempDir(), 0, withHook(buggy, func(s *adapter.Setup) {
			if s.Seed == ofSeed0 {
				time.Sleep(time.Hour) // until the other worker has nothing left to do
				interrupt()
			}
		}))
		plan.Workers = 2
		r, err := plan.Run(ctx)
		require.NoError(t, err)
		require.Zero(t, r.Seeds)
		require.NotZero(t, requireKept(t, r, buggy)[0].Example.Seed)
	})
}

// A replay file's own run passes, a fuzzed run fails with another ID, and a later fuzzed run is interrupted.
func TestFailureOfAFuzzedRunIsKept(t *testing.T) {
	for _, interruptAt := range []int{3, 4} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			fixed := &replay.File{Verdict: sim.Violation, Property: "match"}
			fixed.Scenario, fixed.Clients = "first-call", 1
			require.NoError(t, fixed.Save(dir+"/fixed.replay"))

			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			starts := 0
			buggy := core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
				if starts > 1 {
					panic("bug")
				}
				return m.Step(now, in)
			}))
			r, err := planOf(dir, 0, withHook(buggy, func(*adapter.Setup) {
				if starts++; starts == interruptAt {
					interrupt()
				}
			})).Run(ctx)
			require.NoError(t, err)
			require.Len(t, r.Replayed, 1)
			require.True(t, r.Replayed[0].Fails())
			require.Equal(t, "panic", r.Replayed[0].Example.Property)
			require.Len(t, replayFiles(t, dir), 2)
		})
	}
}
