package browser

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// unknownFaults is a script that lists the rows of the heat map that have no hits, as happens if a probe is renamed.
const unknownFaults = `[...document.querySelectorAll('.heat tbody tr')]
	.filter(row => !row.querySelector('td button')).map(row => row.firstChild.title)`

func TestNight(t *testing.T) {
	var b bytes.Buffer
	r := night(t)
	require.NoError(t, r.WriteHTML(&b))
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{1440, 390} {
			name := fmt.Sprintf("night-%s-%d", scheme, width)
			t.Run(name, func(t *testing.T) {
				p := open(t, b.Bytes(), width, 900, scheme)
				p.screenshot(name)
				p.requireReadable()
				require.Equal(t, len(r.Findings)-1, eval[int](p, `document.querySelectorAll('.run').length`))
				require.Equal(t, 2, eval[int](p, `document.querySelectorAll('.list tbody tr').length`))
				require.Empty(t, eval[[]string](p, unknownFaults))
				require.True(t, eval[bool](p, `(e => e.scrollWidth <= e.clientWidth)(document.querySelector('pre'))`),
					"the explanation is cut off")
				require.Contains(t, eval[string](p, `document.body.innerText`), "a.replay no longer reproduces")
				require.Regexp(t, `(?s)runs fail like seed \d+, on build .*ends: not-sent.*violation of ends-sent`,
					eval[string](p, `document.querySelector('.findings').innerText`))
			})
		}
	}
}

// redOrCut is a script that lists the elements that are drawn in red or whose text is cut off.
const redOrCut = `(() => {
	document.head.style.color = 'var(--red)';
	const red = getComputedStyle(document.head).color;
	return [...document.querySelectorAll('#night-page *')].filter(e => {
		const {color, backgroundColor, overflowX} = getComputedStyle(e);
		return e.innerText && color === red || backgroundColor === red ||
			overflowX === 'hidden' && e.scrollWidth > e.clientWidth;
	}).map(e => e.outerHTML);
})()`

func TestGreenNight(t *testing.T) {
	total, err := sweep.Run(t.Context(), sweep.Options{Seeds: sweep.Range{To: 100}, Workers: 1, Adapter: core.Default})
	require.NoError(t, err)
	r := &report.Report{Totals: totals(total)}
	var b bytes.Buffer
	require.NoError(t, r.WriteHTML(&b))
	for _, width := range []int64{1440, 390} {
		p := open(t, b.Bytes(), width, 900, "light")
		p.screenshot(fmt.Sprint("green-", width))
		require.Empty(t, eval[[]string](p, redOrCut))

		// Each coverage table gives the shortest run for a probe.
		for _, table := range []string{".heat", "section:has(.rules)"} {
			eval[bool](p, `document.querySelector('`+table+` button').click() ?? true`)
			require.Regexp(t, `(?s): seed \d+, [\d,]+ steps.* run \d+ --trace`,
				eval[string](p, `document.querySelector('`+table+` .probe-run').innerText`))
		}
		p.requireReadable()
	}
}

// night returns the report of a failing sweep, with an earlier finding that no longer reproduces.
func night(t *testing.T) *report.Report {
	total, err := sweep.Run(context.Background(), sweep.Options{Seeds: sweep.Range{To: 1000},
		Workers: 1, Adapter: faulty})
	require.NoError(t, err)
	s := session.New(faulty)
	for i := range total.Findings {
		f := &total.Findings[i]
		file, _, err := replay.Record(s, f.Example.Seed, sim.Config{Scenario: f.Example.Scenario})
		require.NoError(t, err)
		f.ReplayFile = filepath.Join(t.TempDir(), "a.replay")
		require.NoError(t, file.Save(f.ReplayFile))
	}
	earlier := sweep.Finding{ID: "busy", Replay: session.NotReproduced, ReplayFile: "a.replay"}
	earlier.Example = total.Findings[0].Example
	r := &report.Report{
		Totals: totals(total), Findings: sweep.Ranked(append(total.Findings, earlier)),
		History: []report.Night{{Commits: []string{"0123456789"}, Seeds: 1000, Findings: []string{total.Findings[0].ID}}},
	}
	require.NoError(t, r.DrawFindings(s))
	return r
}

func totals(total *sweep.Total) []*report.Total {
	shards := []*sweep.Result{{Dir: "findings/shard-0", Total: *total}}
	return []*report.Total{{Total: *total, Name: total.Label(), Shards: shards}}
}
