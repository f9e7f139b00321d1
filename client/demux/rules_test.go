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
	datadriven.Walk(t, scriptDir, func(t *testing.T, file string) {
		s := script{t: t}
		datadriven.RunTest(t, file, func(_ *testing.T, d *datadriven.TestData) string { return s.block(d) })
	})
	if t.Failed() {
		t.Log("if the new output is intended, run .ci/regenerate")
	}
}

// Each rule of the client has a script named after its ID.
func TestEveryRuleHasAScript(t *testing.T) {
	for _, r := range rule.All {
		if r.Kind == rule.Basic || r.Kind == rule.Policy {
			require.FileExists(t, filepath.Join(scriptDir, r.ID))
		}
	}
}
