package cluster_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// short keeps a test from drawing long runs.
var short = spec.Spec{Ops: 32}

// playCalm runs the fault-free scenario with edited parameters, and requires that nothing fails.
func playCalm(t *testing.T, seed uint64, edit func(*config.Params), observe func(*trace.Event)) {
	calm, _ := scenario.Find("calm")
	var src choice.Seeded
	src.Reset(seed)
	p := calm.Draw(&src, core.Default, short)
	edit(&p)

	w := cluster.New(core.Default)
	w.SetTrace(observe)
	for w.Reset(&p, &src); w.Step(); {
		require.Less(t, w.Steps(), p.StepsMax, "seed %d", seed)
	}
	require.Nil(t, w.Failures(), "seed %d", seed)
}

// TestFailedHandshakeSendsNoRequest checks that each fault keeps all acquires off the wire while it lasts.
func TestFailedHandshakeSendsNoRequest(t *testing.T) {
	for f, edit := range map[fault.Fault]func(*config.Params){
		fault.WrongSecret: func(p *config.Params) {
			p.Clients = 1
			p.Rates[fault.WrongSecret] = choice.ProbOne
			p.Recovery = false
		},
		fault.NoChallenge:  func(p *config.Params) { p.Rates[fault.NoChallenge] = choice.ProbOne },
		fault.BadChallenge: func(p *config.Params) { p.Rates[fault.BadChallenge] = choice.ProbOne },
		fault.LateChallenge: func(p *config.Params) {
			p.Rates[fault.LateChallenge] = choice.ProbOne
			p.Server.ChallengeDelay = config.Window{Min: p.Nemesis.Burst.Max, Max: 2 * p.Nemesis.Burst.Max}
		},
	} {
		t.Run(f.String(), func(t *testing.T) {
			injected := false
			seedtest.Find(t, 1000, "injects the fault", func(seed uint64) bool {
				failing := f == fault.WrongSecret
				playCalm(t, seed, edit, func(e *trace.Event) {
					injected = injected || e.Fault == f
					if e.Kind == trace.FaultsBegan && e.Step == 0 || e.Kind == trace.FaultsEnded {
						failing = e.Step == 0 // a later burst finds a connection that works
					}
					require.True(t, !failing || e.Frame != wire.OpAcquire, "seed %d: %v", seed, e)
				})
				return seed >= long.N[uint64](15, 30) && injected
			})
		})
	}
}

func TestBrokenNodesSendAtMostAChallenge(t *testing.T) {
	found := 0
	seedtest.Find(t, 1000, "brings the total above 10 silent nodes", func(seed uint64) bool {
		silent := map[int16]bool{}
		playCalm(t, seed, func(p *config.Params) {
			p.Nodes = 5
			p.Server.BrokenNodes = 2
		}, func(e *trace.Event) {
			if e.Fault == fault.SilentNode {
				silent[e.Node] = true
			}
			if e.Kind == trace.ReplyWritten && silent[e.Node] {
				require.Equal(t, wire.OpChallenge, e.Frame)
			}
		})
		require.LessOrEqual(t, len(silent), 2)
		found += len(silent)
		return seed >= 50 && found > 10
	})
}

// TestEveryForgeryIsTainted checks that a client reads no grant that was neither committed nor declared as forged.
func TestEveryForgeryIsTainted(t *testing.T) {
	type grant struct {
		key          int16
		owner, token uint64
	}
	for seed := range long.N[uint64](100, 500) {
		known := map[grant]bool{}
		playCalm(t, seed, func(p *config.Params) {
			p.Rates[fault.KeepAlive] = choice.ProbOne / 4
			p.Rates[fault.Tamper] = choice.ProbOne / 3
			p.Server.NearMisses = true
		}, func(e *trace.Event) {
			switch g := (grant{key: e.Key, owner: e.Owner.N, token: e.Token}); {
			case e.Kind == trace.LockGranted || e.Kind == trace.ReplyForged:
				known[g] = true
			case e.Kind == trace.ReplyRead && e.Frame == wire.OpGranted:
				require.True(t, known[g], "seed %d: %v", seed, e)
			}
		})
	}
}
