package replay_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/replay"
)

// TestCorpus replays every recorded case.
func TestCorpus(t *testing.T) {
	files, err := filepath.Glob("../../seeds/*.replay")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	r := sim.NewRunner()
	for _, file := range files {
		c, err := replay.Load(file)
		require.NoError(t, err)
		require.NotEmpty(t, c.Comment, "%s: a case says what it shows", file)
		_, res, diverged := c.Replay(r, sim.Config{})
		require.NoError(t, diverged, "%s tests nothing any more", file)
		require.True(t, c.Expects(res), "%s: %v %s: %v", file, res.Verdict, res.Property, res.Evidence)
	}
}

func TestRecordedSeedReplays(t *testing.T) {
	r := sim.NewRunner()
	for seed := range uint64(20) {
		c, want, err := replay.Record(r, seed, sim.Config{})
		require.NoError(t, err)
		c.Comment, c.Build = "a recorded world\nof two lines\n", 0xfeed
		read, err := replay.Parse(c.Text())
		require.NoError(t, err)
		require.Equal(t, c, read)
		line, err := replay.ParseLine(c.Line())
		require.NoError(t, err)
		for _, copied := range []*replay.File{read, line} {
			again, got, diverged := copied.Replay(r, sim.Config{})
			require.NoError(t, diverged)
			require.Equal(t, want, got)
			require.Equal(t, c.Draws, again.Draws)
		}
	}
}

func TestReplayDiverges(t *testing.T) {
	r := sim.NewRunner()
	c, _, err := replay.Record(r, 1, sim.Config{})
	require.NoError(t, err)
	short, long := *c, *c
	short.Draws = c.Draws[:len(c.Draws)-1]
	_, _, diverged := short.Replay(r, sim.Config{})
	require.ErrorContains(t, diverged, "the recording ends")
	long.Draws = append(c.Draws[:len(c.Draws):len(c.Draws)], c.Draws[0])
	_, _, diverged = long.Replay(r, sim.Config{})
	require.ErrorContains(t, diverged, "1 of")
}

const good = `# prose
scenario swarm
seed 7
build 0123456789abcdef
verdict violation match
step 3
picks
scenario.nodes 0/4
`

func TestParseErrorsNameTheLine(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"scenario swarm", "scenery", `line 2: "scenery": not a line of a case`},
		{"swarm", "storm", `there is no scenario "storm"`},
		{"seed 7", "seed -7", `line 3: "seed -7": invalid syntax`},
		{"0123456789abcdef", "12", `line 4: "build 12": "12" has not 16`},
		{"violation", "fine", `line 5: "verdict fine match": "fine" is not a verdict`},
		{"match", "match\x1b[31m", `line 5: "verdict violation match\x1b[31m": not the name of a property`},
		{"match", "match: a\x1b[31m", `line 5: "verdict violation match: a\x1b[31m": not plain text`},
		{"0/4", "4/4", "line 8: answer 4 of 4"},
		{"0/4\n", "0/", "cut off"},
		{"picks\nscenario.nodes 0/4\n", "", "line 7: cut off: there are no picks"},
		{"# prose\nscenario", "\x00\xff\xfe", "line 1"},
		{"seed 7", "seed " + strings.Repeat("9", 1<<20), "line 3"},
	} {
		require.Contains(t, good, c.from)
		_, err := replay.Parse([]byte(strings.Replace(good, c.from, c.to, 1)))
		require.ErrorContains(t, err, c.want)
		require.Less(t, len(err.Error()), 200)
	}
}

// FuzzParse: what is read as a case is written and read back the same.
func FuzzParse(f *testing.F) {
	f.Add([]byte(good))
	f.Add([]byte("scenario swarm\npicks\n"))
	f.Add([]byte("scenario swarm\nverdict violation match: a caller _ gets: _ \npicks\n"))
	f.Add([]byte("scenario swarm\nverdict pass\nshrunk\npicks\n"))
	f.Add([]byte("#\n#  more\nscenario calm\nseed 18446744073709551615\nverdict pass\npicks\n"))
	f.Fuzz(func(t *testing.T, in []byte) {
		c, err := replay.Parse(in)
		if err != nil {
			require.Less(t, len(err.Error()), 400)
			return
		}
		again, err := replay.Parse(c.Text())
		require.NoError(t, err)
		require.Equal(t, c, again)
	})
}
