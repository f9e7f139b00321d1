package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/require"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// enterMiniature changes to the module of testdata/outcomes.txtar.
func enterMiniature(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/outcomes.txtar")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, txtar.Write(archive, dir))
	t.Chdir(dir)
}

// runAll returns the results and the outcomes of the mutants that o selects, by name.
func runAll(t *testing.T, o *options) (map[string]result, map[string]outcome) {
	m, err := openModule(t.Context())
	require.NoError(t, err)
	results, outcomes := map[string]result{}, map[string]outcome{}
	require.NoError(t, m.run(t.Context(), o, func(r result, _ int) {
		results[r.name] = r
		outcomes[r.name] = r.outcome
	}))
	return results, outcomes
}

// TestOutcomes runs the patches of a miniature module, one for each way in which a mutant can end.
func TestOutcomes(t *testing.T) {
	long.Only(t) // It compiles a module and its tests several times.
	enterMiniature(t)
	o := &options{Dir: "patches", Only: []string{"*"}, Ranges: 2, Seeds: 10, Jobs: 2}
	results, outcomes := runAll(t, o)
	require.Equal(t, map[string]outcome{
		"swept":       killedBySweep,
		"crash":       killedBySweep,
		"tested":      killedByTest,
		"policy":      killedByTest,
		"whole-file":  killedByTest,
		"equivalent":  survived,
		"harmless":    knownSurvivor,
		"broken-test": notRun,
		"ill-typed":   notRun,
		"stale":       notRun,
	}, outcomes)
	want := job.Kill{Property: "two", Spec: sim.Spec{Scenario: "calm"}, Seed: 3, Seeds: 4}
	require.Equal(t, want, results["swept"].kill)
	require.Equal(t, cost{median: 4, max: 4}, results["swept"].seeds)
	require.Equal(t, "./p TestOne", results["tested"].test)
	require.ErrorContains(t, results["broken-test"].problem, "fails without the mutant")

	// With a selection of checks, tests kill nothing, and policy is left out.
	o.checks = new(spec.CheckInvariants)
	o.Label = []label{labelRule, labelPolicy}
	_, outcomes = runAll(t, o)
	require.Equal(t, map[string]outcome{"swept": killedBySweep, "tested": survived}, outcomes)
}

func TestDryRun(t *testing.T) {
	enterMiniature(t)
	err := (&options{Dir: "patches", Only: []string{"*"}, DryRun: true}).run(t.Context())
	require.Error(t, err)
	require.Regexp(t, "^out of date:\nill-typed: .*\nstale: git apply: .*\nsurvivors.txt: harmless$", err.Error())
}
