package main

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/sweep"
)

func TestSweepStatus(t *testing.T) {
	interrupted, cancel := context.WithCancelCause(context.Background())
	cancel(exit.With(exit.Interrupt, "interrupted"))
	type verdicts = map[sim.Verdict]uint64
	type hits = map[string]uint64
	for _, c := range []struct {
		ctx    context.Context
		sum    sweep.Sum
		want   exit.Status
		reason string
	}{
		{t.Context(), sweep.Sum{Seeds: 2, Verdicts: verdicts{sim.Pass: 2}}, exit.Passed, ""},
		{t.Context(), sweep.Sum{}, exit.Unknown, "nothing ran"},
		{interrupted, sweep.Sum{}, exit.Interrupt, "interrupted; nothing ran"},
		{interrupted, sweep.Sum{Seeds: 3, Verdicts: verdicts{sim.Violation: 1, sim.Unknown: 2}},
			exit.Violation,
			"1 seed violated a property; interrupted; 2 seeds had an unknown result"},
		{t.Context(), sweep.Sum{Seeds: 1, Verdicts: verdicts{sim.InternalError: 1}},
			exit.Internal, "1 seed hit an internal error"},
		{t.Context(), sweep.Sum{Seeds: 10_000, Probes: hits{"match/acquire": 0, "match/release": 1},
			Verdicts: verdicts{sim.Pass: 10_000}},
			exit.Internal, "probe match/acquire was never hit in the sweep of mix"},
		{t.Context(), sweep.Sum{Seeds: 10_000, Probes: hits{"match/acquire": 0},
			Verdicts: verdicts{sim.Violation: 1}}, exit.Violation, "1 seed violated a property"},
		{t.Context(), sweep.Sum{Seeds: 9_999, Probes: hits{"match/acquire": 0},
			Verdicts: verdicts{sim.Pass: 9_999}}, exit.Passed, ""},
		{t.Context(), sweep.Sum{Seeds: 1000, Summary: summary.Summary{FaultyServer: 140, Caught: 140, Rejected: 10},
			Verdicts: verdicts{sim.Pass: 1000}}, exit.Passed, ""},
		{t.Context(), sweep.Sum{Seeds: 1000, Summary: summary.Summary{FaultyServer: 140, Caught: 140, Rejected: 9},
			Verdicts: verdicts{sim.Pass: 1000}}, exit.Internal,
			"self-test: Porcupine rejected 9 of the 140 histories of mix with a faulty server, " +
				"but should reject at least 10; the lock model or package checker may be too permissive"},
	} {
		c.sum.Summary.Checkable = 1
		c.sum.Summary.Scorecard[rule.Causes].Exercised = 1
		r := &sweep.Result{Scenario: spec.Mix, Sum: c.sum}
		got, reason := exit.Of(errors.Join(r.Check(), context.Cause(c.ctx)))
		require.Equal(t, c.want, got)
		require.Equal(t, c.reason, reason)
	}
}

func TestLimitIsNotCalledAFailure(t *testing.T) {
	r := sweepReport{Total: &sweep.Total{Seeds: 31, Verdicts: map[sim.Verdict]uint64{sim.Unknown: 31}}}
	require.Equal(t, "31 unknown", r.verdict())
	r.Seeds, r.Verdicts[sim.Violation] = 33, 2
	require.Equal(t, "2 failed, 31 unknown", r.verdict())
}
