package main

import (
	"strings"
	"testing"

	"ticketing/checker/invariant"
	"ticketing/cmd/internal/mutants"
	"ticketing/sim"

	"github.com/stretchr/testify/require"
)

func TestMutantsByLabel(t *testing.T) {
	table := mutantTable{options: mutants.Options{Checks: sim.CheckInvariants}}
	add := func(label mutants.Label, breaks, killedBy string) {
		r := mutants.Result{Mutant: &mutants.Mutant{Label: label, Invariant: breaks}, Outcome: mutants.Survived}
		if killedBy != "" {
			r.Outcome = mutants.KilledBySweep
			r.Kill = mutants.Kill{Property: killedBy, Broken: invariant.SetOf(killedBy)}
		}
		table.rows = append(table.rows, r)
	}

	add(mutants.Rule, "match", "match")
	add(mutants.Rule, "match", "")
	add(mutants.Policy, "", "")
	require.NoError(t, table.verdict(50))
	require.ErrorContains(t, table.verdict(51), "1 of 2 mutants")

	add(mutants.Rule, "busy", "match")
	add(mutants.Policy, "", "lane")
	require.ErrorContains(t, table.verdict(50), "no mutant of busy")
	require.ErrorContains(t, table.verdict(50), "1 policy mutants")

	var out strings.Builder
	table.print(&out, false)
	for _, want := range []string{`rule +3 +2 +66.7%`, `match +2 +1 +1\n`, `busy +1 +1 +0\n`, "SURVIVED", "ALTHOUGH"} {
		require.Regexp(t, want, out.String())
	}
}
