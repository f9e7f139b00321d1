package main

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/require"

	"ticketing/cmd/mutants/internal/job"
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
		"swept":          killedBySweep,
		"crash":          killedBySweep,
		"tested":         killedByTest,
		"policy":         killedByTest,
		"whole-file":     killedByTest,
		"equivalent":     survived,
		"harmless":       knownSurvivor,
		"broken-test":    notRun,
		"ill-typed":      notRun,
		"ill-typed-file": notRun,
	}, outcomes)
	want := job.Kill{Property: "two", Scenario: "calm", Seed: 3, Seeds: 4}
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

func TestCompile(t *testing.T) {
	enterMiniature(t)
	o := &options{Dir: "patches", Only: []string{"*"}, DryRun: true}
	require.NoError(t, o.run(t.Context()), "a dry run compiles nothing")

	o.DryRun, o.Compile = false, true
	err := o.run(t.Context())
	require.Error(t, err)
	require.Regexp(t, `^these mutants do not compile:
patches/ill-typed-file.patch:1: ill-typed-file: .*\n.*undefined: missing\s+
patches/ill-typed.patch:1: ill-typed: cannot use .*$`, err.Error())
}

// Every invocation reports everything that is stale, whatever it selects, before it compiles anything.
func TestStale(t *testing.T) {
	enterMiniature(t)
	require.NoError(t, os.RemoveAll("cmd/mutants/internal")) // Any build would now fail.
	require.NoError(t, os.Remove("patches/harmless.patch"))
	require.NoError(t, txtar.Write(&txtar.Archive{Files: []txtar.File{
		{Name: "patches/stale.patch", Data: []byte("--- a/p/p.go\n+++ b/p/p.go\n@@ -1 +1 @@\n-old\n+new\n")},
		{Name: "cmd/mutants/builtin/rules/a.txtar", Data: []byte(`A comment.
-- fresh --
@ p One
- 1
+ 2

-- twice --
# Both edits are stale.
@ p One
- 0

@ p Two
- 2
`)},
	}}, "."))

	for _, o := range []options{{}, {DryRun: true}, {Compile: true}} {
		o.Dir, o.Only = "patches", []string{"swept"}
		err := o.run(t.Context())
		require.Error(t, err)
		require.Regexp(t, `^out of date.*
cmd/mutants/builtin/rules/a.txtar:9: twice: "0" occurs 0 times in One \(p/p.go:2\)
cmd/mutants/builtin/rules/a.txtar:12: twice: p does not declare Two
patches/stale.patch:1: stale: git apply: .*
cmd/mutants/survivors.txt:2: harmless: no such mutant$`, err.Error())
	}
}
