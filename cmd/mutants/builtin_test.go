package main

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/sim/tool/explore"
)

func TestMutantsAreUpToDate(t *testing.T) {
	m, err := openModule(t.Context())
	require.NoError(t, err)
	require.NoError(t, m.checkUpToDate(""))
}

// loadOnce saves each test from applying all the edits again.
var loadOnce = sync.OnceValues(func() ([]*mutant, error) {
	m, err := openModule(context.Background())
	if err != nil {
		return nil, err
	}
	return m.loadBuiltIn()
})

// builtIn returns the built-in mutants by name, including any that no longer apply.
func builtIn(t *testing.T) map[string]*mutant {
	all, err := loadOnce()
	require.NoError(t, err)

	byName := map[string]*mutant{}
	for _, x := range all {
		require.Nil(t, byName[x.name], "two mutants are named %s", x.name)
		byName[x.name] = x
	}
	return byName
}

// Every invariant has a mutant that breaks it, and every basic rule one for the model checker.
func TestEveryInvariantHasAMutant(t *testing.T) {
	labeled, explored := map[string]bool{}, map[string]bool{}
	for _, x := range builtIn(t) {
		labeled[x.invariant] = true
		if x.scope != "" {
			require.Contains(t, explore.Scopes(), x.scope, x.name)
			explored[x.invariant] = true
		}
	}
	for _, r := range rule.Contract {
		require.True(t, labeled[r.ID], "no label has %s", r.ID)
		require.True(t, explored[r.ID] || r.Kind != rule.Basic, "no mutant of %s names a scope", r.ID)
	}
}

func TestEveryRuleHasAMutant(t *testing.T) {
	named := map[string]bool{}
	for _, x := range builtIn(t) {
		for id := range strings.SplitSeq(x.rules, ", ") {
			named[id] = true
		}
	}
	for _, r := range rule.All {
		if r.Kind == rule.Basic || r.Kind == rule.Policy {
			require.True(t, named[r.ID], "no mutant in cmd/mutants/builtin has the header \"# rule: %s\"", r.ID)
		}
	}
}
