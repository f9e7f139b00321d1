package mutants

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// TestOutcomes runs the patches of a miniature module, one for each way in which a mutant can end.
func TestOutcomes(t *testing.T) {
	archive, err := os.ReadFile("testdata/outcomes.txtar")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, txtar.Write(txtar.Parse(archive), dir))
	t.Chdir(dir)

	results := map[string]Result{}
	outcomes := map[string]Outcome{}
	o := Options{Dir: "patches", Only: "*", Ranges: 2, Seeds: 10, Jobs: 2}
	record := func(r Result, _ int) {
		results[r.Name] = r
		outcomes[r.Name] = r.Outcome
	}
	require.NoError(t, Run(t.Context(), o, record))

	require.Equal(t, map[string]Outcome{
		"swept":       KilledBySweep,
		"crash":       KilledBySweep,
		"tested":      KilledByTest,
		"whole-file":  KilledByTest,
		"equivalent":  Survived,
		"broken-test": NotRun,
		"ill-typed":   NotRun,
	}, outcomes)
	want := Kill{Property: "two", Spec: sim.Spec{Scenario: "calm"}, Seed: 3, Seeds: 4}
	require.Equal(t, want, results["swept"].Kill)
	require.Equal(t, Cost{Median: 4, Max: 4}, results["swept"].Seeds)
	require.Equal(t, "./p TestOne", results["tested"].Test)
	require.ErrorContains(t, results["broken-test"].Err, "fails without the mutant")

	// With a selection of checks, tests kill nothing.
	clear(outcomes)
	o.Checks = sim.CheckInvariants
	o.Labels = []Label{Rule, Policy}
	require.NoError(t, Run(t.Context(), o, record))
	require.Equal(t, map[string]Outcome{"swept": KilledBySweep, "tested": Survived}, outcomes)
}
