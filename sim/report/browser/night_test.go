package browser

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// unknownFaults is a script that lists the rows of the heat map that have no hits, as happens if a probe is renamed.
const unknownFaults = `[...document.querySelectorAll('.heat tbody tr')]
	.filter(row => !row.querySelector('td:not([title="0"])')).map(row => row.firstChild.title)`

func TestNight(t *testing.T) {
	var b bytes.Buffer
	require.NoError(t, night(t).WriteHTML(&b))
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{1440, 390} {
			name := fmt.Sprintf("night-%s-%d", scheme, width)
			t.Run(name, func(t *testing.T) {
				p := open(t, b.Bytes(), width, 900, scheme)
				p.screenshot(name)
				p.requireReadable()
				require.NotZero(t, eval[int](p, `document.querySelectorAll('.findings > li').length`))
				require.Empty(t, eval[[]string](p, unknownFaults))
				require.Equal(t, 3, eval[int](p, `document.querySelectorAll('#nights tbody tr').length`))
			})
		}
	}
}

// night returns the report of a failing sweep, with a history of three nights.
func night(t *testing.T) *report.Report {
	chunk, err := sweep.Run(context.Background(), sweep.Options{Seeds: sweep.Range{To: 1000},
		Workers: 1, Adapter: faulty})
	require.NoError(t, err)
	s := sweep.NewSession(faulty)
	for i := range chunk.Findings {
		f := &chunk.Findings[i]
		file, _, err := replay.Record(s, f.Example.Seed, sim.Config{Scenario: f.Example.Scenario})
		require.NoError(t, err)
		f.ReplayFile = filepath.Join(t.TempDir(), "a.replay")
		f.State = sweep.New
		require.NoError(t, file.Save(f.ReplayFile))
	}
	return &report.Report{Totals: []*sweep.Total{{Chunk: *chunk}}, Findings: report.SortFindings(chunk.Findings),
		Session: s, Nights: []sweep.Night{{Began: 1e9, Runs: 500},
			{Began: 1e9 + 1e5, Runs: 900, Failed: 3, Findings: 1},
			{Began: 1e9 + 2e5, Runs: chunk.Seeds, Failed: 200, Findings: 2}}}
}
