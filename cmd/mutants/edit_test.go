package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// moduleOf returns a module whose package p has the given file.
func moduleOf(t *testing.T, name, text string) module {
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "p"), 0o777))
	require.NoError(t, os.WriteFile(filepath.Join(root, "p", name), []byte(text), 0o666))
	return module{root: root, files: map[string]*source{}}
}

func TestEdits(t *testing.T) {
	files, err := moduleOf(t, "p.go", sample).applyEdits(origin{}, `@ p M.less
- return true
+ return false
@ p limit
- 3
+ 4
@ p M.less
  m.n = a
+ m.n++
`)
	require.NoError(t, err)
	want := strings.NewReplacer("true", "false", "= 3", "= 4", "m.n = a", "m.n = a\n m.n++").Replace(sample)
	require.Equal(t, map[string]string{"p/p.go": want}, files)
}

// An edit depends on nothing but the name of its declaration and the tokens that it quotes.
func TestEditSurvivesRefactoring(t *testing.T) {
	refactored := strings.NewReplacer(
		"note", "count",
		"if a < b {\n\t\tm.n = a", "if a <\n\t\tb { // why\n\t\tm.n = a",
		"const limit = 3", "func other(a, b int) {\n\tif a < b {\n\t\tm.n = a\n\t}\n}",
	).Replace(sample)
	const edit = "@ p M.less\n- if a < b {\n-     m.n = a\n+ if a > b {\n"
	files, err := moduleOf(t, "moved.go", refactored).applyEdits(origin{}, edit)
	require.NoError(t, err)
	require.Contains(t, files["p/moved.go"], "m.count(1)\n\tif a > b {\n\t}\n")
}

func TestEditErrors(t *testing.T) {
	for edits, want := range map[string]string{
		"":                                   "mutant has no edits",
		"- a\n":                              `"- a\n" is neither`,
		"@ p M.less\n* a\n":                  `"* a\n" is neither`,
		"@ q M.less\n- a\n":                  ": open ",
		"@ p M.more\n- a\n":                  "p does not declare M.more",
		"@ p M.less\n- a\n":                  `"a" occurs 3 times in M.less (p/p.go:5)`,
		"@ p M.less\n- m.not\n":              `"m.not" occurs 0 times`,
		"@ p M.less\n+ return\n":             `"nothing" occurs 0 times`,
		"@ p limit\n- 3\n@ p limit\n- = 3\n": "two edits of p/p.go overlap",
	} {
		_, err := moduleOf(t, "p.go", sample).applyEdits(origin{}, edits)
		require.ErrorContains(t, err, want)
	}
}
