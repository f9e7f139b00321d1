package demux_test

import (
	"path/filepath"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/rule"
)

const dialogues = "testdata/dialogues"

// Every dialogue runs on the client beside the specification. Both have to do what the dialogue says.
func TestDialogues(t *testing.T) {
	client := func(o demux.Options) (demux.Core, error) { return demux.New(o) }
	datadriven.Walk(t, dialogues, func(t *testing.T, file string) {
		s := story{t: t, new: client, writes: map[demux.Generation][]byte{}}
		datadriven.RunTest(t, file, func(_ *testing.T, d *datadriven.TestData) string { return s.block(d) })
	})
}

// Each rule has a dialogue of its name.
func TestRulesHaveDialogues(t *testing.T) {
	for _, r := range rule.All {
		require.FileExists(t, filepath.Join(dialogues, r.ID))
	}
}
