package mutants

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/checker/invariant"
	"ticketing/model/rule"
	"ticketing/sim/explore"

	"github.com/stretchr/testify/require"
)

// Every patch applies and compiles, and every protocol rule and every invariant has a patch that breaks it.
func TestPatches(t *testing.T) {
	m, err := openModule(t.Context())
	require.NoError(t, err)
	all, err := m.loadPatches(filepath.Join(m.root, packageDir, "patches"), "*")
	require.NoError(t, err)
	p, err := m.build(t.Context(), t.TempDir(), all)
	require.NoError(t, err)
	for id, message := range p.compileErrors {
		t.Errorf("%s does not compile: %s", all[id-1].Name, message)
	}

	broken := map[string]bool{}
	for _, m := range all {
		require.Nil(t, m.files, "%s changes more than function bodies", m.Name)
		for _, rule := range strings.Split(m.Rule, ", ") {
			broken[rule] = true
		}
	}
	for _, rule := range rule.All {
		require.True(t, broken[rule.ID], "no patch breaks rule %s", rule.ID)
	}
	for _, id := range invariant.IDs {
		require.True(t, slices.ContainsFunc(all, func(m *Mutant) bool { return m.Invariant == id }), "no label has %s", id)
	}
	for _, id := range invariant.IDs[:rule.NumBasic] {
		explored := func(m *Mutant) bool { return m.Invariant == id && slices.Contains(explore.Scopes(), m.scope) }
		require.True(t, slices.ContainsFunc(all, explored), "no patch of %s names a scope", id)
	}
}

const sample = `package p

const limit = 3

func (m *M) less(a, b int, more ...string) bool {
	m.probes.Hit(1)
	if a < b {
		m.n = a
	}
	return true
}

func unnamed(int) {}
`

func parseSample(t *testing.T) *source {
	s, err := parse("p/p.go", sample)
	require.NoError(t, err)
	return s
}

func TestGeneric(t *testing.T) {
	s := parseSample(t)
	var names []string
	for _, m := range s.mutate(s.funcs[0]) {
		names = append(names, m.Name)
	}
	require.Equal(t, []string{
		"M.less: a < b -> !(a < b)",
		"M.less: a < b -> a <= b",
		"M.less: m.n = a -> nothing",
		"M.less: true -> (true) + 1", // does not compile
		"M.less: true -> false",
	}, names)
}

// The pattern "*" selects only the core. Mutants of package client need the whole client.
func TestGenericPattern(t *testing.T) {
	m, err := openModule(t.Context())
	require.NoError(t, err)
	for _, pattern := range []string{"*", "client/*"} {
		all, err := m.generic(pattern)
		require.NoError(t, err)
		require.Greater(t, len(all), 400)
		for _, mutant := range all {
			require.Equal(t, pattern == "*", mutant.client == coreClient, mutant.Name)
		}
	}
}

// An entry of survivors.txt quotes source code, so it has to follow changes to that code.
func TestSurvivorsExist(t *testing.T) {
	m, err := openModule(t.Context())
	require.NoError(t, err)
	stale, err := m.survivors()
	require.NoError(t, err)

	for _, pattern := range []string{"*", "client/*"} {
		all, err := m.generate(pattern)
		require.NoError(t, err)
		for _, mutant := range all {
			stale = slices.DeleteFunc(stale, func(name string) bool { return name == mutant.Name })
		}
	}
	require.Empty(t, strings.Join(stale, "\n"))
}

func TestCompare(t *testing.T) {
	changed := func(old, text string) ([]change, bool) {
		require.Contains(t, sample, old)
		return parseSample(t).compare(strings.Replace(sample, old, text, 1))
	}
	all, ok := changed("a < b", "a > b")
	require.True(t, ok)
	require.Len(t, all, 1)
	require.Contains(t, all[0].body, "if a > b {")
	for old, text := range map[string]string{
		"limit = 3":    "limit = 4",
		"(int) {}":     "(int) { panic(1) }",
		"func unnamed": "func other() {}\nfunc unnamed",
	} {
		_, ok = changed(old, text)
		require.False(t, ok, text)
	}
}

// A mutated function forwards to the variant of the selected mutant.
func TestRender(t *testing.T) {
	s := parseSample(t)
	s.funcs[0].variants = []variant{{id: 7, body: "\n\treturn false\n}"}}
	text := s.render()
	_, err := parser.ParseFile(token.NewFileSet(), "p.go", text, 0)
	require.NoError(t, err)
	require.Contains(t, text, "case 7: return m.less_mutant7(a, b, more...)\n")
	require.Contains(t, text,
		"//line mutant7:1\nfunc (m *M) less_mutant7(a, b int, more ...string) bool {\n\treturn false\n")
}

func TestHeader(t *testing.T) {
	m, err := parseHeader("a", "# One: a sentence.\n# label: rule busy\n# rule: match, busy\n# client: full\n"+
		"# scenario: calm\n# tests: ./a ./b\n--- a/f\n")
	require.NoError(t, err)
	want := &Mutant{
		Name: "a", Rule: "match, busy", Label: Rule, Invariant: "busy",
		client: "full", scenario: "calm", skipSweep: true, tests: []string{"./a", "./b"},
	}
	require.Equal(t, want, m)

	m, err = parseHeader("a", "diff --git a/f b/f\n--- a/f\n")
	require.NoError(t, err)
	require.Equal(t, &Mutant{Name: "a", Label: Other, client: coreClient}, m)
	for _, field := range []string{"other: b", "label: rule", "label: rule holder", "label: policy match", "label: x"} {
		_, err = parseHeader("a", "# One.\n# "+field+"\n--- a/f\n")
		require.Error(t, err, field)
	}
}
