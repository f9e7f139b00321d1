package scenario

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

func drawMixed(seed uint64, a *adapter.Adapter, given spec.Spec) config.Params {
	var src choice.Seeded
	src.Reset(seed)
	s, _ := Find(Mixed(seed))
	return s.Draw(&src, a, given)
}

func thirdParty(t trace.Traits) *adapter.Adapter {
	return &adapter.Adapter{Cost: 100, Traits: func(any) trace.Traits { return t }}
}

// connecting returns the most time that a dial with its handshake takes after the faults, on the client's clock.
func connecting(p *config.Params) time.Duration {
	takes := 4*p.Net.DelayMax + p.Server.Work.Max + p.Server.Admission
	if !p.Server.SlowDial.InBursts {
		takes += p.Server.SlowDial.Delay
	}
	return takes + takes/1_000_000*time.Duration(p.ClientPPM)
}

func TestMixHasSlowWorlds(t *testing.T) {
	other := thirdParty(trace.Traits{ShortestTimeout: 3 * time.Second})
	for name, has := range map[string]func(p *config.Params) bool{
		"a far network":  func(p *config.Params) bool { return p.Net.DelayMax > 128*ms },
		"a near network": func(p *config.Params) bool { return p.Net.DelayMax < ms },
		"slow commits":   func(p *config.Params) bool { return p.Server.Work.Max > 8*ms },
		"a long outage":  func(p *config.Params) bool { return p.Nemesis.Burst.Min >= 10*time.Minute },
		"slow followers": func(p *config.Params) bool { return p.Server.SlowFollowers },
		"a slow burst":   func(p *config.Params) bool { return p.Server.SlowDial.InBursts },
		"one slow node":  func(p *config.Params) bool { return p.Nodes == 3 && p.Server.SlowDial.Spared == 0b011 },
		"one near node":  func(p *config.Params) bool { return p.Nodes == 3 && p.Server.SlowDial.Spared == 0b001 },
		"slow dials and a broken node": func(p *config.Params) bool {
			d := p.Server.SlowDial
			return d.Delay > time.Second && !d.InBursts && d.Spared == 0 && p.Server.BrokenNodes > 0
		},
	} {
		for _, a := range []*adapter.Adapter{core.Default, other} {
			seedtest.Find(t, 20_000, "recovers with "+name, func(seed uint64) bool {
				p := drawMixed(seed, a, spec.Spec{})
				return p.Recovery && has(&p)
			})
		}
	}

	seedtest.Find(t, 20_000, "has default options and messages of a second", func(seed uint64) bool {
		p := drawMixed(seed, core.Default, spec.Spec{})
		return p.Recovery && p.Tuning.(*demux.Options).Grace == 0 && p.Net.DelayMax == time.Second
	})
	seedtest.Find(t, 20_000, "has a DialTimeout that no dial can keep", func(seed uint64) bool {
		p := drawMixed(seed, core.Default, spec.Spec{})
		return p.Recovery && p.Policy.DialTimeout < 4*p.Net.DelayMin
	})
}

func TestDrawnTimesFitTheOptions(t *testing.T) {
	for _, given := range []spec.Spec{
		{},
		{Options: "others=default"},
		{Options: "Grace=50ms,ReplyStall=100ms,DialTimeout=50ms,DialTimeoutMax=200ms,others=default"},
		{Options: "DialTimeout=5ms,DialTimeoutMax=5ms"},
		{Options: "Grace=1ms,ReplyStall=3ms,WriteStall=1ms"},
		{Options: "ReplyStall=1ms"},
		{Latency: "900ms"},
	} {
		for seed := range long.N[uint64](300, 2000) {
			p := drawMixed(seed, core.Default, given)
			o := p.Policy
			require.Less(t, connecting(&p), o.DialTimeoutMax, "seed %d of %s", seed, given.Label())
			require.Less(t, max(p.Net.DelayMax, 2*p.Net.DelayMin), o.Grace+o.ReplyStall)
			require.Less(t, p.Net.WroteMax, o.WriteStall)
		}
	}
}

// Only SlowLeader promises more than the shortest timeout, and only for the challenge.
func TestDrawnTimesFitTheBounds(t *testing.T) {
	patient := trace.Traits{ShortestTimeout: 3 * time.Second, SlowLeader: time.Minute}
	for _, traits := range []trace.Traits{{}, {Sockets: true}, patient} {
		for seed := range long.N[uint64](300, 2000) {
			p := drawMixed(seed, thirdParty(traits), spec.Spec{})
			require.LessOrEqual(t, p.Server.Admission, p.Traits.SlowLeader)
			if traits.SlowLeader != 0 {
				p.Server.Admission = 0
			}
			require.True(t, !p.Recovery || connecting(&p) < p.Traits.ShortestTimeout, "seed %d of %+v", seed, traits)
		}
	}
}

func TestFixedTimesNeverAdapt(t *testing.T) {
	full := *core.Default
	full.Cost, full.Guest = 100, true
	for _, a := range []*adapter.Adapter{core.Default, &full, thirdParty(trace.Traits{Sockets: true})} {
		for _, delay := range []config.Window{window(ms/50, ms/2), config.Exactly(2 * time.Second)} {
			given := spec.Spec{
				Latency: spec.Range(delay).String(), Lease: "1h", Hold: "1m..10m", Faults: "lease-expiry=0",
			}
			for seed := range long.N[uint64](100, 500) {
				p := drawMixed(seed, a, given)
				w := p.Workload
				require.Equal(t, delay, window(p.Net.DelayMin, p.Net.DelayMax))
				require.GreaterOrEqual(t, p.Net.StallMin, delay.Max)
				require.Equal(t, []uint32{3_600_000, 3_600_000}, []uint32{w.LeaseMin, w.LeaseMax})
				require.Equal(t, window(time.Minute, 10*time.Minute), w.Hold)
				require.False(t, w.HoldsFromCall)
			}
		}
	}
}

func TestTimesThatARunCannotHave(t *testing.T) {
	require.ErrorContains(t, CheckTimes(spec.Spec{Scenario: Scopes[0].Name, Hold: "1s"}, core.Default), "a scope")

	wire04 := thirdParty(trace.Traits{Wire: trace.Wire04})
	require.NoError(t, CheckTimes(spec.Spec{Lease: trace.Wire04.MaxLease().String()}, wire04))
	require.ErrorContains(t, CheckTimes(spec.Spec{Lease: "1h"}, wire04), "wire 0.4 can carry")
}
