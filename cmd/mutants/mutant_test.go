package main

import (
	"go/parser"
	"go/token"
	"strings"
	"testing"

	"ticketing/sim/spec"

	"github.com/stretchr/testify/require"
)

const sample = `package p

const limit = 3

func (m *M) less(a, b int, more ...string) bool {
	m.note(1)
	if a < b {
		m.n = a
	}
	return true
}

func unnamed(int) {}

func (m *M) note(a int) {
	if a > 0 {
		m.probes.Hit(1)
	}
}
`

func parseSample(t *testing.T) *source {
	s, err := parse("p/p.go", sample)
	require.NoError(t, err)
	return s
}

func TestGeneric(t *testing.T) {
	s := parseSample(t)
	var names []string
	for _, m := range s.mutate(s.funcs[0], instrumentationOf([]*source{s})) {
		names = append(names, m.name)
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
		all, err := m.generate([]string{pattern})
		require.NoError(t, err)
		require.Greater(t, len(all), 400)
		for _, mutant := range all {
			require.Equal(t, pattern == "*", mutant.client == spec.Core, mutant.name)
		}
	}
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
	var m mutant
	body, err := m.parseHeader("# One: a sentence.\n# label: rule busy\n# rule: match, busy\n# client: full\n" +
		"# scenario: calm\n# tests: ./a ./b\n--- a/f\n")
	require.NoError(t, err)
	require.Equal(t, "--- a/f\n", body)
	want := mutant{
		rules: "match, busy", label: labelRule, invariant: "busy",
		client: "full", scenario: "calm", skipSweep: true, tests: []string{"./a", "./b"},
	}
	require.Equal(t, want, m)

	for _, field := range []string{"other: b", "label: rule", "label: rule holder", "label: policy match", "label: x"} {
		_, err = (&mutant{origin: origin{"file", 1, "name"}}).parseHeader("# One.\n# " + field + "\n--- a/f\n")
		require.ErrorContains(t, err, "file:2: name: ", field)
	}
}
