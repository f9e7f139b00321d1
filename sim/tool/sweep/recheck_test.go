package sweep

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// requireDraws checks that the named file fails from its own draws, which no longer depend on the seed.
func requireDraws(t *testing.T, name string) *replay.File {
	file := load(t, name)
	require.False(t, file.Seeded)
	again := MustReplay(t, session.New(busy.client), file)
	require.Equal(t, session.StillFails, again.State)
	require.False(t, again.Fuzzed)
	return file
}

func TestFailingFileGetsItsDraws(t *testing.T) {
	failing := seedOf(t, true)
	for name, seed := range map[string]uint64{"its own run": failing.Seed, "a fuzzed run": seedOf(t, false).Seed} {
		t.Run(name, func(t *testing.T) {
			file := replay.OfSeed(&failing)
			file.Seed, file.Symptom = seed, ""
			file.Comment = "FAIL: what happened\nthe run is too long to record" + session.OnlyItsSeed +
				"\nsomeone's note\n"
			dir := t.TempDir()
			path := filepath.Join(dir, "a.replay")
			require.NoError(t, file.Save(path))

			require.Empty(t, replayDir(t, dir, correct, ""))
			require.Equal(t, file, load(t, path), "a run that passes is not worth recording")

			require.False(t, replayDir(t, dir, busy, "")[0].SeedOnly)
			recorded := requireDraws(t, path)
			require.Equal(t, file.ID(), recorded.ID())
			account, isKept := strings.CutPrefix(recorded.Comment, "FAIL: what happened\nsomeone's note\n")
			require.True(t, isKept, recorded.Comment)
			require.Equal(t, recorded.Step != file.Step, account != "", "only another run needs another account")
		})
	}
}

func TestSeedThatFailsDifferentlyGetsAnotherFile(t *testing.T) {
	file := &replay.File{Spec: contended, Seed: seedOf(t, true).Seed, Seeded: true, Verdict: sim.Violation, Property: "stall"}
	dir := t.TempDir()
	path := filepath.Join(dir, "a.replay")
	require.NoError(t, file.Save(path))
	for range 2 {
		findings, names := replayDir(t, dir, busy, ""), replayNames(dir)
		require.Len(t, findings, 1)
		require.Len(t, names, 2)
		require.Equal(t, names[1], findings[0].ReplayFile)
		require.Equal(t, file, load(t, names[0]))
		requireDraws(t, names[1])
	}
}

func TestDrawsThatCannotBeSavedAreAnError(t *testing.T) {
	file := replay.OfSeed(new(seedOf(t, true)))
	var plan *Plan
	removing := *busy.built()
	removing.New = func() adapter.Client {
		os.Remove(filepath.Join(plan.Dir, lockName))
		return busy.client.New()
	}
	plan = PlanOf(t.TempDir(), contended, Flags{}, Inputs{Client: &removing})
	require.NoError(t, file.Save(filepath.Join(plan.Dir, "a.replay")))

	r, err := plan.Run(t.Context())
	require.ErrorContains(t, err, "the results are not saved")
	require.True(t, r.Replayed[0].Fails())
	require.True(t, load(t, filepath.Join(plan.Dir, "a.replay")).Seeded)
}
