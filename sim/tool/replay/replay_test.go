package replay_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/replay"
)

func TestRecordedSeedReplays(t *testing.T) {
	r := sim.NewRunner(nil)
	for seed := range long.N[uint64](5, 20) {
		f, want, err := replay.Record(r, seed, sim.Config{})
		require.NoError(t, err)
		f.Comment = "a comment\nof two lines\n"
		f.Build = 0xfeed

		read, err := replay.Parse(f.Text())
		require.NoError(t, err)
		require.Equal(t, f.Text(), read.Text())
		again, err := read.Replay(r, sim.Config{})
		require.NoError(t, err)
		require.NoError(t, again.Diverged)
		require.Equal(t, want, again.Result)
		require.Equal(t, f.Draws, again.File.Draws)
	}
}

func TestReplayDiverges(t *testing.T) {
	r := sim.NewRunner(nil)
	f, _, err := replay.Record(r, 1, sim.Config{Scenario: "calm", Ops: 32})
	require.NoError(t, err)
	short, long := *f, *f
	short.Draws = f.Draws[:len(f.Draws)-1]
	again, err := short.Replay(r, sim.Config{})
	require.NoError(t, err)
	require.ErrorContains(t, again.Diverged, "the recording ends")

	long.Draws = append(f.Draws[:len(f.Draws):len(f.Draws)], f.Draws[0])
	again, err = long.Replay(r, sim.Config{})
	require.NoError(t, err)
	require.ErrorContains(t, again.Diverged, "1 of")
}

const good = `# comment
scenario swarm
seed 7
build 0123456789abcdef
verdict violation match
step 3
draws
scenario.nodes 1/4
`

func TestCommentAmongTheDrawsIsSkipped(t *testing.T) {
	f, err := replay.Parse([]byte(strings.Replace(good, "draws\n", "draws\n# one node\n", 1)))
	require.NoError(t, err)
	require.Equal(t, good, string(f.Text()))
}

// Reading drops the spaces at the end of a line, and the file must still name the driver that it was recorded with.
func TestDriverThatEndsInASpace(t *testing.T) {
	f, err := replay.Parse([]byte("driver ./run \n" + good))
	require.NoError(t, err)
	named, err := sim.Spec{Driver: "./run "}.Canonical()
	require.NoError(t, err)
	require.Equal(t, named.OnlyClient(), f.OnlyClient())
}

func TestParseErrorsNameTheLine(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"scenario swarm", "scenery", `line 2: "scenery": unknown field`},
		{"swarm", "storm", `unknown scenario "storm"`},
		{"seed 7", "seed -7\nseeded", `line 3: "seed -7": the seed is not a number`},
		{"violation", "fine", `line 5: "verdict fine match": "fine" is not a verdict`},
		{"match", "match\x1b[31m", `line 5: "verdict violation match\x1b[31m": invalid ID`},
		{"match", "match: a\x1b[31m", `line 5: "verdict violation match: a\x1b[31m": invalid ID`},
		{"match", "mutch", `unknown property "mutch"`},
		{"1/4", "4/4", `line 8: "scenario.nodes 4/4": invalid draw 4/4`},
		{"1/4\n", "1/", "line 8: the file ends without a newline"},
		{"draws\nscenario.nodes 1/4\n", "", "line 7: truncated: no draws"},
		{"# comment\nscenario", "\x00\xff\xfe", "line 1"},
		{"step 3", "step " + strings.Repeat("9", 1<<20), "line 6"},
	} {
		require.Contains(t, good, c.from)
		_, err := replay.Parse([]byte(strings.Replace(good, c.from, c.to, 1)))
		require.ErrorContains(t, err, c.want)
		require.Less(t, len(err.Error()), 200)
	}
}

func TestOnlyARuleIsAWildcard(t *testing.T) {
	for name, want := range map[string]bool{"match": true, "quiescence": false} {
		f := replay.File{Verdict: sim.Violation, Property: name}
		require.True(t, f.Expects(sim.Result{Verdict: sim.Violation, Property: name}))
		require.Equal(t, want, f.Expects(sim.Result{Verdict: sim.Violation, Property: name, Symptom: "busy-loop"}))
	}
}

func TestProvenanceNeverMakesAFileUnreadable(t *testing.T) {
	want, err := replay.Parse([]byte(good))
	require.NoError(t, err)
	for _, line := range []string{
		"shrunk-from renamed 7", "shrunk-from swarm", "shrunk-from", "shrunk-from \x1b[31m 7", "seed -7", "build v1.2",
	} {
		got, err := replay.Parse([]byte(strings.Replace(good, "seed 7", line, 1)))
		require.NoError(t, err, line)
		require.Equal(t, want.Draws, got.Draws)
		require.NotContains(t, got.ShrunkFrom, "\x1b")
	}
}

// FuzzParse checks that every file that parses survives a round trip through Text.
func FuzzParse(f *testing.F) {
	f.Add([]byte(good))
	f.Add([]byte("scenario swarm\ndraws\n"))
	f.Add([]byte("scenario swarm\nverdict violation match: a caller _ gets: _ \ndraws\n"))
	f.Add([]byte("scenario swarm\nverdict pass\ndraws\n"))
	f.Add([]byte("#\n#  more\nscenario calm\nseed 18446744073709551615\nverdict pass\ndraws\n"))
	f.Fuzz(func(t *testing.T, in []byte) {
		c, err := replay.Parse(in)
		if err != nil {
			require.Less(t, len(err.Error()), 400)
			return
		}
		again, err := replay.Parse(c.Text())
		require.NoError(t, err)
		require.Equal(t, c.Text(), again.Text())
	})
}

func TestSaveAndLoad(t *testing.T) {
	f, err := replay.Parse([]byte(good))
	require.NoError(t, err)
	dir := t.TempDir()
	name := filepath.Join(dir, "a.replay")

	for f.Seed = range 2 { // The second Save replaces the file.
		require.NoError(t, f.Save(name))
		loaded, err := replay.Load(name)
		require.NoError(t, err)
		require.Equal(t, f, loaded)
	}

	require.ErrorIs(t, f.Save(filepath.Join(dir, "missing", "a.replay")), os.ErrNotExist)
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1, "no temporary file remains")
}
