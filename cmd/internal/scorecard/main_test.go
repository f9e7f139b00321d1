package main

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/tool/bench"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

func TestDefectAndItsFix(t *testing.T) {
	faulty := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	faulty.Cost = 100 // so that a sweep repeats each finding only a few times
	runner := sim.NewRunner(faulty)
	seed := seedtest.Find(t, 1000, "shows the defect", func(seed uint64) bool {
		res, err := runner.Run(seed, sim.Config{})
		require.NoError(t, err)
		return res.Fails()
	})
	file, _, err := replay.Record(runner, seed, sim.Config{})
	require.NoError(t, err)
	d := &driver{Name: "faulty", Defects: []defect{{Name: "busy", Replay: file}}}

	require.NoError(t, d.sweep(t.Context(), faulty, seed+1))
	require.EqualValues(t, 1, d.Sweep.Failed())
	require.Len(t, d.problems, 1, "a single seed is enough")

	d.problems = nil
	seeds := seed + 10
	require.NoError(t, d.sweep(t.Context(), faulty, seeds))
	require.Len(t, d.problems, 1, "nothing is known")

	d.problems = nil
	d.known = spec.KnownOf(d.Sweep.ViolationIDs()...)
	require.NoError(t, d.replayDefects(faulty))
	require.NoError(t, d.sweep(t.Context(), faulty, seeds))
	require.Empty(t, d.problems)
	page, err := render([]*driver{d}, []benchmark{ours, theirs})
	require.NoError(t, err)
	require.Contains(t, string(page), "| `values` | **broken** <sub>")
	require.Equal(t, "held", d.Others())
	d.Sweep.Violations["panic:exit"] = sweep.Occurrences{Runs: 1}
	require.Equal(t, fmt.Sprintf("`panic:exit` **broken** <sub>1 of %d</sub>", seeds), d.Others())

	fixed := *core.Default
	fixed.ShrinkSteps = 10_000 // for few fuzzed runs
	require.NoError(t, d.replayDefects(&fixed))
	require.Len(t, d.problems, 1, "the defect is gone")
}

// outage returns a row in which the given number of 1,000 acquires got no lock.
func outage(name string, noLock, hung int, broken ...string) bench.Row {
	metrics := bench.Metrics{Runs: 1, Acquires: 1000, Grants: 1000 - noLock, Hung: hung}
	return bench.Row{Outage: name, Metrics: metrics, Broken: broken}
}

var (
	ours = benchmark{Name: "ours", Rows: []bench.Row{
		outage("calm", 0, 0), outage("close", 100, 0), outage("fair", 100, 0), outage("unfair", 100, 0),
		outage("frozen", 100, 0),
	}}
	theirs = benchmark{Name: "theirs", Rows: []bench.Row{
		outage("calm", 0, 0), outage("close", 80, 0, "backoff"), outage("fair", 40, 0),
		outage("unfair", 10, 0, "backoff", "no-resend"), outage("frozen", 10, 7),
	}}
)

func TestPageSaysWhoIsAheadAndHow(t *testing.T) {
	page, err := render(nil, []benchmark{ours, theirs})
	require.NoError(t, err)
	require.Contains(t, string(page), "| calm |  |\n| close |  |\n| fair | ahead |\n"+
		"| unfair | ahead, but **breaks** `backoff`, `no-resend` |\n| frozen | calls hang |\n")
}

func TestChart(t *testing.T) {
	chart, err := renderChart([]benchmark{ours, theirs})
	require.NoError(t, err)
	var svg struct {
		Rects []struct {
			Width int    `xml:"width,attr"`
			Fill  string `xml:"fill,attr"`
		} `xml:"g>rect"`
		Labels []string `xml:"g>text"`
	}
	require.NoError(t, xml.Unmarshal(chart, &svg))

	widths := map[string][]int{}
	for _, r := range svg.Rects {
		widths[r.Fill] = append(widths[r.Fill], r.Width)
	}
	require.Equal(t, []int{1, 216, 108, 27, 27, 270, 248, 259, 267, 267}, widths[colors[1]], "no lock, then grants")
	require.Equal(t, []int{216, 27, 248, 267}, widths["url(#hatch)"])
	require.Equal(t, []string{"0.0%", "8.0%", "4.0%", "1.0%", "1.0%, 7 calls hang"}, svg.Labels[5:10])
}

func TestAvailabilityMayChange(t *testing.T) {
	page := func(about string, clients ...benchmark) []byte {
		d := &driver{Name: "d", About: about, Sweep: new(sweep.Total)}
		text, err := render([]*driver{d}, clients)
		require.NoError(t, err)
		return text
	}
	require.Empty(t, compare(page("a", ours, theirs), page("a", theirs, ours, ours)))
	require.NotEmpty(t, compare(page("a", ours, theirs), page("b", ours, theirs)))
}

func TestOnlyCountsMayChange(t *testing.T) {
	old := []byte("| held <sub>3</sub> | held <sub>4</sub> |\n")
	require.Empty(t, compare(old, []byte("| held <sub>5</sub> | held <sub>6</sub> |\n")))
	require.NotEmpty(t, compare(old, []byte("| held <sub>3</sub> | **broken** <sub>4</sub> |\n")))
}

func TestVerdictOfOneSeedMayChange(t *testing.T) {
	for _, cells := range [][2]string{
		{"held <sub>1</sub>", "not exercised"},
		{"**broken** <sub>1 of 20</sub>", "broken in other seeds"},
	} {
		a, b := []byte("| "+cells[0]+" | held <sub>9</sub> |\n"), []byte("| "+cells[1]+" | held <sub>8</sub> |\n")
		require.Empty(t, compare(a, b))
		require.Empty(t, compare(b, a))
		require.NotEmpty(t, compare(a, bytes.Replace(b, []byte("held <sub>8"), []byte("broken <sub>8"), 1)))
	}
	require.NotEmpty(t, compare([]byte("| **broken** <sub>11 of 21</sub> |\n"), []byte("| held <sub>21</sub> |\n")))
}

// The end of the page depends only on files in the repository, so it can be checked without the vendor's clients.
func TestPageDescribesEveryDefectOnce(t *testing.T) {
	t.Chdir("../../..")
	scripts, err := filepath.Glob(driversDir + "/*/run")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	var drivers []*driver
	for _, script := range scripts {
		d, err := load(filepath.ToSlash(filepath.Dir(script)))
		require.NoError(t, err)
		d.Sweep = new(sweep.Total)
		drivers = append(drivers, d)
	}

	want, err := render(drivers, []benchmark{ours, theirs})
	require.NoError(t, err)
	page, err := os.ReadFile(pageFile)
	require.NoError(t, err)
	heading := "\n## " + drivers[0].Name + "\n"
	_, wantEnd, _ := strings.Cut(string(want), heading)
	_, end, _ := strings.Cut(string(page), heading)
	require.Equal(t, wantEnd, end, "run .ci/regenerate scorecard")

	descriptions, err := filepath.Glob(defectsDir + "/*.md")
	require.NoError(t, err)
	require.Equal(t, len(descriptions), strings.Count(end, "\n### "), "each description needs a replay file")
}
