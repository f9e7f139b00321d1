package scenario

import (
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// forEachRun calls check with the parameters and the draws of the first seeds of every scenario.
func forEachRun(t *testing.T, seeds uint64, check func(*testing.T, Scenario, config.Params, []choice.Draw)) {
	for _, s := range All {
		t.Run(s.Name, func(t *testing.T) {
			for seed := range seeds {
				var src choice.Seeded
				src.Reset(seed)
				recorder := choice.Recorder{Source: &src}
				p := s.Draw(&recorder, core.Default, spec.Spec{})
				check(t, s, p, recorder.Draws)
			}
		})
	}
}

func TestFind(t *testing.T) {
	for _, list := range [][]Scenario{All[:], Scopes[:]} {
		for i := range list {
			got, ok := Find(list[i].Name)
			require.True(t, ok)
			require.Same(t, &list[i], got, "duplicate name %s", got.Name)
		}
	}

	_, ok := Find("unknown")
	require.False(t, ok)
}

// Seeds and replays identify scenario draws by name, so each must have the scenario prefix and occur once per run.
func TestDrawsReplay(t *testing.T) {
	forEachRun(t, long.N[uint64](50, 500), func(t *testing.T, s Scenario, p config.Params, draws []choice.Draw) {
		require.Equal(t, len(draws), choice.ScenarioDraws(draws))
		requireUniqueNames(t, draws)

		var replay choice.Replay
		replay.Reset(draws)
		require.Equal(t, p, s.Draw(&replay, core.Default, spec.Spec{}))
		require.Nil(t, replay.Divergence())
		require.Zero(t, replay.Left())
	})
}

// Crowds and stragglers both call isolateFaults. TestDrawsReplay has too few seeds to combine them reliably.
func TestCrowdWithStragglersRepeatsNoDraw(t *testing.T) {
	s, _ := Find("capacity")
	var draws []choice.Draw
	isOn := func(name string) bool {
		return slices.ContainsFunc(draws, func(d choice.Draw) bool { return d.Name == name && d.Value > 0 })
	}
	seedtest.Find(t, 1_000_000, "has a crowd and stragglers", func(seed uint64) bool {
		var src choice.Seeded
		src.Reset(seed)
		recorder := choice.Recorder{Source: &src}
		s.Draw(&recorder, core.Default, spec.Spec{})
		draws = recorder.Draws
		return isOn("scenario.crowd-of-hundreds") && isOn("scenario.stragglers")
	})
	requireUniqueNames(t, draws)
}

func requireUniqueNames(t *testing.T, draws []choice.Draw) {
	seen := map[string]bool{}
	for _, d := range draws {
		require.False(t, seen[d.Name], "%s is drawn twice", d.Name)
		seen[d.Name] = true
	}
}

func TestParamsAreConsistent(t *testing.T) {
	forEachRun(t, long.N[uint64](150, 500), func(t *testing.T, s Scenario, p config.Params, _ []choice.Draw) {
		require.Equal(t, s.Name, p.Scenario)
		for f := range fault.All {
			if f.Row().Breaks != "" && (p.Rates[f] > 0) != (f == s.Breaks) {
				t.Fatalf("%v has the rate %d", f, p.Rates[f])
			}
		}
		require.False(t, p.IsScope())
		require.Positive(t, p.Nemesis.Burst.Max)
		require.Greater(t, p.Policy.DialTimeoutMax, 5*p.Net.DelayMax)
		require.Less(t, 2*p.Server.BrokenNodes, p.Nodes)
		require.LessOrEqual(t, max(p.Workload.WaitsMax, p.Workload.LeaseMax), uint32(millisMax))
		require.LessOrEqual(t, p.Workload.LeaseMin, p.Workload.LeaseMax)

		distinct := slices.Compact(slices.Sorted(slices.Values(p.Keys)))
		require.Len(t, distinct, len(p.Keys))
		for _, key := range p.Keys {
			require.NoError(t, wire.CheckKey(key))
		}
	})
}

// Shrinking moves draws towards 0, which must turn faults off.
func TestMinimalSwarmHasNoFaults(t *testing.T) {
	s, _ := Find("swarm")
	p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	for f := range fault.All {
		if row := f.Row(); row.Family == fault.None && row.Default == 0 {
			require.Zero(t, p.Rates[f], f)
		}
	}
}

// Model checking needs a finite state space, and its symmetry reduction needs identical clients.
func TestScopesAreBoundedAndSymmetric(t *testing.T) {
	for _, s := range Scopes {
		p := s.Draw(&choice.Replay{}, core.Default, spec.Spec{})
		for f := range fault.All {
			if f == fault.Tamper || strings.HasPrefix(f.String(), "net.") && f.Row().Per != fault.Run {
				require.Equal(t, p.Rates[f] > 0, p.Budgets[f] > 0, "%s: %v", s.Name, f)
			}
		}
		require.Zero(t, p.ClientPPM, s.Name)

		// Fingerprints omit the state that these features keep; see the fields tagged state:"unexplored".
		require.Zero(t, p.TimerLag+p.Traits.Slack+p.Nemesis.Burst.Max+p.Workload.ArrivalGap, s.Name)
		require.Zero(t, p.Rates[fault.PauseClient]|p.Rates[fault.ClockJump]|p.Rates[fault.SlowNode], s.Name)
		require.False(t, p.Recovery || p.Workload.Tags || p.Server.Wire04, s.Name)
	}
}

// A slow client with the smallest API gets bounded runs of every scenario, and only the calls that it supports.
func TestScenariosFitTheClient(t *testing.T) {
	a := &adapter.Adapter{Cost: 100, Traits: func(any) trace.Traits { return trace.Traits{} }}
	var src choice.Seeded
	for _, s := range All {
		for seed := range long.N[uint64](100, 300) {
			src.Reset(seed)
			p := s.Draw(&src, a, spec.Spec{})
			for _, f := range []fault.Fault{
				fault.Cancel, fault.LateCancel, fault.CancelRelease, fault.Deadline, fault.JoinRelease,
				fault.ReleaseAgain, fault.CallerClose, fault.CloseAgain, fault.CloseClient,
			} {
				require.Zero(t, p.Rates[f], f)
			}
			require.Positive(t, p.Ops)
			require.LessOrEqual(t, p.Ops, 4096)
			require.Positive(t, p.LastCallStep)
			if p.Workload.WaitsMin == 0 {
				require.Less(t, p.QuiescentIn, time.Hour+2*time.Duration(p.Workload.LeaseMax)*ms)
			}
			require.Greater(t, p.Net.Conns, p.Clients*p.Nodes)
			require.Positive(t, p.Net.DelayMin)
		}
	}
}

// However slow a client is and however long its timeouts are, some waits outlast its time at a frozen node.
func TestWaitsOutlastTheLimitOfProgress(t *testing.T) {
	s, _ := Find("broken-nodes")
	for _, traits := range []trace.Traits{
		{},
		{LongestTimeout: 10 * time.Minute},
		{Sockets: true, Wire: trace.Wire04, LongestTimeout: 10 * time.Second},
	} {
		a := &adapter.Adapter{Cost: 100, Traits: func(any) trace.Traits { return traits }}
		var src choice.Seeded
		seedtest.Find(t, 1000, fmt.Sprintf("has long enough waits for %+v", traits), func(seed uint64) bool {
			src.Reset(seed)
			wait := time.Duration(s.Draw(&src, a, spec.Spec{}).Workload.WaitsMin) * ms
			return wait >= 2*traits.WithDefaults().FrozenLimit()
		})
	}
}

// A dial fails with this fault whenever the network has no free connection, so a rate of zero does not prevent it.
func TestTurningOffNoConnectionAddsConnections(t *testing.T) {
	calm, _ := Find("calm")
	conns := func(faults string) int {
		return calm.Draw(&choice.Replay{}, core.Default, spec.Spec{Faults: faults}).Net.Conns
	}
	require.Greater(t, conns("client.no-connection=0"), conns(""))
	require.Greater(t, conns("net.black-hole=0.5,others=0"), conns(""))
}

func TestScenariosFitAProcess(t *testing.T) {
	a := &adapter.Adapter{Traits: func(any) trace.Traits { return trace.Traits{Sockets: true, Regrant: true} }}
	word := regexp.MustCompile(`^[^\pZ\pC]+$`)
	var src choice.Seeded
	for _, s := range All {
		for seed := range uint64(100) {
			src.Reset(seed)
			p := s.Draw(&src, a, spec.Spec{})
			require.True(t, p.Server.Regrant)
			for _, addr := range p.Names.Addrs {
				require.True(t, netip.MustParseAddrPort(addr).Addr().IsLoopback(), addr)
			}
			require.GreaterOrEqual(t, p.Net.DelayMin, ms)
			require.Regexp(t, word, strings.Join(p.Keys, ""))
			require.Len(t, slices.Compact(slices.Sorted(slices.Values(p.Keys))), len(p.Keys))
		}
	}
}

// At least a quarter of the runs, and of the long ones, test the client with the options that users get.
func TestMixHasDefaultOptions(t *testing.T) {
	full := *core.Default
	full.Cost, full.Guest = 100, true
	for _, a := range []*adapter.Adapter{core.Default, &full} {
		runs, withDefaults := map[bool]int{}, map[bool]int{} // by whether the run is long
		seedtest.Find(t, 500_000, "brings the runs with default options to a quarter", func(seed uint64) bool {
			var src choice.Seeded
			src.Reset(seed)
			s, _ := Find(Mixed(seed))
			p := s.Draw(&src, a, spec.Spec{})

			o := *p.Tuning.(*demux.Options)
			o.OwnerBase, o.First, o.Jitter = 0, 0, 0 // the identity of the client
			isLong := p.Ops >= 1024
			runs[isLong]++
			if reflect.DeepEqual(o, demux.Options{}) {
				withDefaults[isLong]++
			}
			return runs[true] >= long.N(100, 400) &&
				4*withDefaults[true] >= runs[true] && 4*withDefaults[false] >= runs[false]
		})
	}
}
