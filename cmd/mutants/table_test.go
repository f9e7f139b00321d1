package main

import (
	"strings"
	"testing"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/model/rule"
	"ticketing/sim/spec"

	"github.com/stretchr/testify/require"
)

func TestTableByLabel(t *testing.T) {
	o := &options{checks: new(spec.CheckContract), Min: 50}
	table := table{options: o}
	add := func(breaks, killedBy string) {
		r := result{mutant: &mutant{label: labelRule, invariant: breaks}, outcome: survived}
		if killedBy != "" {
			r.outcome = killedBySweep
			r.kill = job.Kill{Property: killedBy, Broken: rule.SetOf(killedBy)}
		}
		table.rows = append(table.rows, r)
	}

	add("match", "match")
	add("match", "")
	require.NoError(t, table.verdict())
	o.Min = 51
	require.ErrorContains(t, table.verdict(), "1 of 2 mutants")

	add("busy", "match")
	require.ErrorContains(t, table.verdict(), "no mutant of busy")

	var out strings.Builder
	table.print(&out, false)
	for _, want := range []string{`rule +3 +2 +66.7%`, `match +2 +1 +1\n`, `busy +1 +1 +0\n`, "SURVIVED"} {
		require.Regexp(t, want, out.String())
	}

	// With the policy, only a guarantee must report under its name.
	o.checks = new(spec.CheckInvariants)
	require.NoError(t, table.verdict())
	add("paced", "pacing")
	require.ErrorContains(t, table.verdict(), "no mutant of paced")

	// An invariant that is turned off cannot report anything.
	o.checks = new(spec.CheckLinearizability)
	require.NoError(t, table.verdict())
}

// A mutant that nothing kills fails the run unless it is a known survivor, and so does one that could not be run.
func TestVerdict(t *testing.T) {
	verdict := func(o outcome) error {
		return (&table{options: &options{}, rows: []result{{mutant: &mutant{}, outcome: o}}}).verdict()
	}
	require.NoError(t, verdict(killedByTest))
	require.NoError(t, verdict(knownSurvivor))
	require.ErrorIs(t, verdict(survived), errFellShort)
	require.EqualError(t, verdict(notRun), "1 mutants could not be run")
}
