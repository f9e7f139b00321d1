package scenario

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker/invariant"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// A sample is what some random paths through a scope have reached. A complete search reaches at least as much.
type sample struct {
	paths  [][]string // the kinds of events, the outcomes and the faults of each path, in order
	probes probe.Counts
	rules  invariant.Set
}

func sampleScope(t *testing.T, scope *Scenario) *sample {
	var s sample
	var path []string
	c := cluster.New(core.Default)
	c.SetProbes(&s.probes)
	c.SetTrace(func(e *trace.Event) {
		switch e.Kind {
		case trace.OutcomeReached:
			path = append(path, e.Outcome.String())
		case trace.FaultInjected:
			path = append(path, e.Fault)
		default:
			path = append(path, e.Kind.String())
		}
	})

	p := scope.Draw(&choice.Replay{}, core.Default)
	for seed := range uint64(1000) {
		var src choice.Seeded
		src.Reset(seed)
		for c.Reset(&p, &src); c.Step(); {
		}
		require.Nil(t, c.Failure(), "%s, seed %d", scope.Name, seed)
		s.rules |= c.Score().Exercised
		s.paths, path = append(s.paths, path), nil
	}
	return &s
}

// shows reports whether some path has the given events in this order, possibly with others between them.
func (s *sample) shows(events []string) bool {
	return slices.ContainsFunc(s.paths, func(path []string) bool {
		rest := events
		for _, e := range path {
			if len(rest) > 0 && e == rest[0] {
				rest = rest[1:]
			}
		}
		return len(rest) == 0
	})
}

func TestScopesReachTheirSituations(t *testing.T) {
	for name, want := range map[string]struct {
		paths  [][]string
		probes []string
	}{
		"queue": {paths: [][]string{
			{"acquire-queued", "busy", "timed-out"},
			{"acquire-queued", "release-called", "lock-granted", "granted"},
			{"acquire-queued", "cancel-called", "indeterminate"},
		}},
		"lease-expiry": {paths: [][]string{
			{"granted", "granted", "release-called", "release-called", "not-found"},
		}},
		"close": {paths: [][]string{
			{"dial-started", "close-called", "not-sent"},
			{"acquire-queued", "close-called", "indeterminate"},
			{"timed-out", "release-called", "close-called", "indeterminate"},
			{"close-called", "close-repeated"},
		}},
		"partial-write": {paths: [][]string{
			{"frame-unsent", "nemesis.step-down", "dial-started", "granted"},
		}, probes: []string{"torn-stream/failed", "unsent-moves/returned", "moved/hint"}},
		"handshake": {paths: [][]string{
			{"server.late-challenge", "granted"},
		}, probes: []string{
			"handshake/bad-challenge", "handshake/no-challenge", "handshake/no-answer", "backoff/auth-failed",
			"backoff/not-active", "moved/hint",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			scope, ok := Find(name)
			require.True(t, ok)
			s := sampleScope(t, scope)
			for _, events := range want.paths {
				require.True(t, s.shows(events), "no path has %v", events)
			}
			hits := s.probes.Take()
			for _, p := range want.probes {
				require.Positive(t, hits[p], p)
			}
		})
	}
}

func TestSmallScopesReachEveryBasicRule(t *testing.T) {
	var reached invariant.Set
	for _, s := range Scopes {
		if !s.Large {
			reached |= sampleScope(t, &s).rules
		}
	}
	for _, id := range invariant.IDs[:rule.NumBasic] {
		require.NotZero(t, reached&invariant.SetOf(id), id)
	}
}
