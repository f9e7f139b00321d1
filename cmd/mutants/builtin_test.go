package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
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

// For each rule of the client, .github/RULES.md names a source file and a mutant that cite it.
func TestRuleIndex(t *testing.T) {
	root := filepath.Join("..", "..")
	page, err := os.ReadFile(filepath.Join(root, ".github", "RULES.md"))
	require.NoError(t, err)
	rows := map[string][]string{}
	row := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| `([^`]+)` \\| `([^`]+)` \\|$")
	for _, m := range row.FindAllStringSubmatch(string(page), -1) {
		rows[m[1]] = m[2:]
	}
	rules := slices.DeleteFunc(slices.Clone(rule.All[:]), func(r rule.Rule) bool {
		return r.Kind != rule.Basic && r.Kind != rule.Policy
	})
	require.Len(t, rows, len(rules))

	mutants := builtIn(t)
	for _, r := range rules {
		require.Contains(t, rows, r.ID)
		file, name := rows[r.ID][0], rows[r.ID][1]

		code, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		require.True(t, regexp.MustCompile(`\b`+r.ID+`\b`).Match(code), "%s does not cite %s", file, r.ID)

		require.Contains(t, mutants, name)
		require.Contains(t, strings.Split(mutants[name].rules, ", "), r.ID, name)
	}
}
