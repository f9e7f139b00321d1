package sim_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// mustPass runs a seed that must not fail.
func mustPass(t *testing.T, r *sim.Runner, seed uint64, c sim.Config) sim.Result {
	t.Helper()
	res, err := r.Run(seed, c)
	require.NoError(t, err)
	require.False(t, res.Fails(), "seed %d of %s: %s", seed, res.Label(), res.ID())
	return res
}

func TestNamedFaultsOccur(t *testing.T) {
	r := sim.NewRunner(nil)
	for g := range fault.Groups {
		name := g.String()
		s := sim.Spec{Scenario: "calm", Faults: name + "=0.5,others=0", Ops: long.N(40, 0)}
		var injected uint64
		seedtest.Find(t, 1000, "brings "+name+" above once in four runs", func(seed uint64) bool {
			injected += mustPass(t, r, seed, sim.Config{Spec: s}).Summary.Faults[name]
			return seed >= long.N[uint64](3, 40) && injected > seed/4
		})
	}
}

// collectFaults runs a seed that must not fail, and adds the faults that its trace names to all.
func collectFaults(t *testing.T, r *sim.Runner, seed uint64, s sim.Spec, all *fault.Set) {
	t.Helper()
	mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) { all[e.Fault] = true }})
	all[fault.None] = false
}

// Naming one fault injects it under that name, and nothing else but what it comes after.
func TestEachFaultCanBeInjectedAlone(t *testing.T) {
	for f := range fault.All {
		row, client := f.Row(), core.Default
		s := sim.Spec{Scenario: "calm", Faults: f.String() + "=0.5,others=0", Ops: 40}
		switch {
		case row.Needs == fault.Process, row.Needs == fault.WallClock:
			continue // TestFindsTheBugsOfADriver needs these
		case row.Needs == fault.Guest, row.Needs == fault.Contexts, row.Needs == fault.Preemptible,
			row.Needs == fault.PublicAPI, row.Needs == fault.TLS:
			client = guestAdapter()
		case row.Needs == fault.Wire04:
			client = adapter04("")
		case row.Breaks != "":
			s.Scenario = strings.TrimPrefix(f.String(), "assumption.")
			s.Faults = f.String() + "=0.5"
		}

		var wanted fault.Set
		for _, g := range append([]fault.Fault{f}, f.Variants()...) {
			wanted[g] = true
		}
		var got fault.Set
		r := sim.NewRunner(client)
		seedtest.Find(t, 10_000, "injects "+f.String(), func(seed uint64) bool {
			collectFaults(t, r, seed, s, &got)
			return got[f] || slices.ContainsFunc(f.Variants(), func(v fault.Fault) bool { return got[v] })
		})

		if got[fault.BlackHole] {
			wanted[fault.NoConnection] = true // Dead connections can use up the network's supply.
		}
		for other := range fault.All {
			expected := wanted[other] || other == row.After || row.Breaks != ""
			assert.False(t, got[other] && !expected, "%v also injects %v", f, other)
		}
	}
}

func TestFaultsTurnOff(t *testing.T) {
	r := sim.NewRunner(nil)
	for g := range fault.Groups {
		s := sim.Spec{Faults: g.String() + "=0", Ops: long.N(40, 0)}
		var got fault.Set
		for seed := range long.N[uint64](8, 64) {
			collectFaults(t, r, seed, s, &got)
		}
		for f := range fault.All {
			require.False(t, got[f] && f.In(g), "%s injects %v", s.Faults, f)
		}
	}

	s := sim.Spec{Scenario: "byzantine", Faults: "byzantine=0.5,byzantine.repeat=0,drop=0,net.reset=0.1", Ops: 40}
	var got fault.Set
	seedtest.Find(t, 1000, "injects the faults that remain on", func(seed uint64) bool {
		collectFaults(t, r, seed, s, &got)
		return seed >= 40 && got[fault.ByzantineDrop] && got[fault.Reset]
	})
	require.False(t, got[fault.ByzantineRepeat], "one variant is off")
	require.False(t, got[fault.DropReply], "the rest of the group is off")
}

func TestOthersOffLeavesNoFault(t *testing.T) {
	effects := []trace.Kind{
		trace.FaultInjected, trace.ReplyForged, trace.NodeCrashed, trace.NodeSteppedDown,
		trace.ClientCrashed, trace.ProcessPaused, trace.ClockJumped, trace.CancelCalled,
	}
	r := sim.NewRunner(nil)
	s := sim.Spec{Faults: "others=0", Ops: long.N(40, 0)}
	for seed := range long.N[uint64](40, 500) {
		res, err := r.Run(seed, sim.Config{Spec: s, Event: func(e *trace.Event) {
			if e.Fault != fault.None || slices.Contains(effects, e.Kind) {
				t.Fatalf("seed %d: %v", seed, e)
			}
		}})
		require.NoError(t, err)
		require.Equal(t, sim.Pass, res.Verdict, "seed %d", seed)
		require.Zero(t, res.Injected, "seed %d", seed)
	}
}

func TestOpsFixesTheLength(t *testing.T) {
	r := sim.NewRunner(nil)
	// Joined releases, the releases of orphans and the recovery phase do not count towards Ops.
	s := sim.Spec{Scenario: "swarm", Ops: 3000, Callers: 8, Faults: fault.JoinRelease.String() + "=0"}
	for seed := range long.N[uint64](3, 10) {
		calls, recovering := 0, false
		res := mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) {
			recovering = recovering || e.Recovery > 0
			if !recovering && (e.Kind == trace.AcquireCalled || e.Kind == trace.ReleaseCalled) {
				calls++
			}
		}})
		require.Equal(t, sim.Pass, res.Verdict)
		require.InDelta(t, s.Ops, calls, 100, "seed %d: a fault may close a client 100 calls early", seed)
	}
}

func TestExtremeOverridesPass(t *testing.T) {
	r := sim.NewRunner(nil)
	for scenario := range sim.Scenarios {
		callers := 1000
		if scenario != "swarm" && !long.On() {
			callers = 100 // The time of a run grows with the square of this number.
		}
		for _, s := range []sim.Spec{
			{Nodes: 1, Clients: 1, Callers: 1, Keys: 1, Ops: 1},
			{Nodes: 5, Clients: 4, Callers: callers, Keys: 1000, Ops: 100},
		} {
			s.Scenario = scenario
			for seed := range long.N[uint64](1, 3) {
				mustPass(t, r, seed, sim.Config{Spec: s, Start: func(h *trace.Header) {
					require.Equal(t, []int{s.Nodes, s.Clients}, []int{h.Nodes, h.Clients})
					require.Contains(t, [][]int{{s.Callers, s.Keys}, {s.Callers + 3, s.Keys + s.Clients}},
						[]int{h.Callers, len(h.Keys)}, "the recovery phase has callers and keys of its own")
				}})
			}
		}
		for g := range fault.Groups {
			name := g.String()
			s := sim.Spec{Scenario: scenario, Faults: name + "=1", Ops: long.N(16, 0)}
			for seed := range long.N[uint64](1, 2) {
				mustPass(t, r, seed, sim.Config{Spec: s})
			}
		}
	}
}

// Every client of every scenario gets the fixed options, and only others=default keeps the rest from varying.
func TestFixedOptionsReachTheCore(t *testing.T) {
	var got []demux.Options
	r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		got = append(got, o)
		return demux.New(o)
	}))
	want, _ := demux.Options{
		MaxAcquires: 5, Heartbeat: 7 * time.Second, DialTimeout: 3 * time.Second,
		Backoff: demux.Backoffs{Auth: demux.Backoff{Base: time.Second, Cap: time.Second}},
	}.WithDefaults()
	const fixed = "MaxAcquires=5,Heartbeat=7s,DialTimeout=3s,Backoff.Auth=1s..1s"

	for list, wantsOne := range map[string]bool{fixed: false, fixed + ",others=default": true} {
		got = nil
		for seed := range uint64(300) {
			mustPass(t, r, seed, sim.Config{Options: list})
		}
		others := map[string]bool{}
		for _, o := range got {
			o, _ = o.WithDefaults()
			require.Equal(t, []any{want.MaxAcquires, want.Heartbeat, want.DialTimeout, want.Backoff.Auth},
				[]any{o.MaxAcquires, o.Heartbeat, o.DialTimeout, o.Backoff.Auth})
			others[strings.Join(spec.ListOptions(o), ",")] = true
		}
		require.Equal(t, wantsOne, len(others) == 1, list)
		require.True(t, !wantsOne || others[strings.Join(spec.ListOptions(want), ",")])
	}
}

// A client must get the attempts that it needs to outgrow a short dial timeout, or rule recovers would fail it.
func TestShortDialTimeoutGetsMoreAttempts(t *testing.T) {
	r := sim.NewRunner(nil)
	attempts := func(seed uint64, options string) (most uint8) {
		s := sim.Spec{Scenario: "broken-nodes", Faults: "others=0", Nodes: 5, Ops: 1, Options: options}
		mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) { most = max(most, e.Recovery) }})
		return most
	}
	seed := seedtest.Find(t, 1000, "recovers on a network that a 1 ms dial cannot cross", func(seed uint64) bool {
		usual := attempts(seed, "others=default")
		return usual > 0 && attempts(seed, "DialTimeout=1ms,others=default") > usual
	})
	require.EqualValues(t, math.MaxUint8, attempts(seed, "DialTimeout=1ms,DialTimeoutMax=1h,others=default"),
		"the count in the trace must not wrap")
}

// Frequent heartbeats during a long wait would use up the run's steps.
func TestShortHeartbeatShortensWaits(t *testing.T) {
	r := sim.NewRunner(nil)
	longestWait := func(seed uint64, options string) (longest time.Duration) {
		s := sim.Spec{Scenario: "swarm", Faults: "others=0", Ops: 40, Options: options}
		mustPass(t, r, seed, sim.Config{Spec: s, Event: func(e *trace.Event) {
			if e.Kind == trace.AcquireCalled && e.Recovery == 0 {
				longest = max(longest, time.Duration(e.Wait)*time.Millisecond)
			}
		}})
		return longest
	}
	seed := seedtest.Find(t, 10_000, "has long waits", func(seed uint64) bool {
		return longestWait(seed, "Heartbeat=1h,Grace=100ms") > 2*time.Minute
	})
	require.Less(t, longestWait(seed, "Heartbeat=1ms,Grace=100ms"), 30*time.Second)
}
