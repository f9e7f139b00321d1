package demux_test

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

const scriptDir = "testdata/rules"

func TestRules(t *testing.T) {
	files, err := filepath.Glob(scriptDir + "/[a-z]*") // all but README.md
	require.NoError(t, err)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := script{t: t}
			differs := false
			defer func() { // A wrong output ends the test, unless it is being rewritten.
				if differs && t.Failed() {
					t.Log("if the new output is intended, run .ci/regenerate scripts")
				}
			}()
			datadriven.RunTest(t, file, func(_ *testing.T, d *datadriven.TestData) string {
				differs = false
				output := s.block(d)
				differs = output != d.Expected
				return output
			})
		})
	}
}

// Each rule of the client has a script named after its ID.
func TestEveryRuleHasAScript(t *testing.T) {
	for _, r := range rule.All {
		if r.Kind == rule.Basic || r.Kind == rule.Policy {
			require.FileExists(t, filepath.Join(scriptDir, r.ID), "rule %s needs a script", r.ID)
		}
	}
}
