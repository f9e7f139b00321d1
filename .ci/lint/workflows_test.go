package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	stepFunction = regexp.MustCompile(`(?m)^step_(\w+)\(\)`)
	matrixEntry  = regexp.MustCompile(`(?m)^ {10}- ([\w ]+)$`)
)

// The workflows divide a script's steps among jobs. A step that no job names would never run.
func TestWorkflowsRunEveryStep(t *testing.T) {
	for script, workflow := range map[string]string{"run": "ci.yml", "selftest": "selftest.yml"} {
		steps := wordsOf(t, "../"+script, stepFunction)
		require.NotEmpty(t, steps, script)
		require.Equal(t, steps, wordsOf(t, "../../.github/workflows/"+workflow, matrixEntry), workflow)
	}
}

// wordsOf returns the sorted words in a file that the pattern's first group matches.
func wordsOf(t *testing.T, file string, pattern *regexp.Regexp) (words []string) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
		words = append(words, strings.Fields(m[1])...)
	}
	slices.Sort(words)
	return words
}
