package sweep

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/tool/exit"
)

func numbersIn(t *testing.T, dir string) []int {
	numbers, err := ResultNumbers(dir)
	require.NoError(t, err)
	return numbers
}

// interrupted returns a directory whose only sweep, with a random start, stopped after seven seeds.
func interrupted(t *testing.T) (dir string, first *Result) {
	first = timed(t.TempDir())
	s := correct.begin(t, first)
	first.Seeds, first.Verdicts, first.Elapsed = 7, map[sim.Verdict]uint64{sim.Pass: 7}, time.Minute
	require.NoError(t, s.save())
	require.NoError(t, s.close())
	return first.Dir, first
}

func timed(dir string) *Result {
	return (&Plan{Spec: contended, Flags: Flags{Random: true, For: time.Hour}, Night: "mon", Dir: dir}).newResult()
}

func TestUnfinishedSweepIsContinued(t *testing.T) {
	dir, first := interrupted(t)
	again := timed(dir)
	correct.begin(t, again)
	require.Equal(t, first, again)
	require.Equal(t, []int{1}, numbersIn(t, dir))
}

func TestAnyDifferenceBeginsANewSweep(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Result, *version){
		"code":     func(_ *testing.T, _ *Result, v *version) { v.source++ },
		"night":    func(_ *testing.T, r *Result, _ *version) { r.Night = "" },
		"known":    func(_ *testing.T, r *Result, _ *version) { r.Known = "match" },
		"spec":     func(_ *testing.T, r *Result, _ *version) { r.Ops++ },
		"duration": func(_ *testing.T, r *Result, _ *version) { r.Flags.For++ },
		"shard":    func(_ *testing.T, r *Result, _ *version) { r.Flags.Shard.Count = 2 },
		"damaged": func(t *testing.T, r *Result, _ *version) {
			require.NoError(t, os.Truncate(resultPath(r.Dir, 1), 100))
		},
		"incomplete": func(t *testing.T, r *Result, _ *version) {
			same := timed(r.Dir)
			s := correct.begin(t, same)
			same.Verdict = &Verdict{Status: 3}
			require.NoError(t, s.save())
			require.NoError(t, s.close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := interrupted(t)
			r, v := timed(dir), correct
			change(t, r, &v)
			v.begin(t, r)
			require.Zero(t, r.Seeds)
			require.Zero(t, r.Elapsed)
			require.Equal(t, []int{1, 2}, numbersIn(t, dir))
		})
	}
}

func TestVerdictOfANightStands(t *testing.T) {
	for _, night := range []string{"", "mon"} {
		for status := range exit.Internal + 1 {
			plan := PlanOf(t.TempDir(), contended, Flags{Seeds: Range{To: 1}}, Inputs{Client: correct.built()})
			plan.Night = night
			first, err := plan.Run(t.Context())
			require.NoError(t, err)
			first.Verdict = &Verdict{Status: status, Reason: "the first verdict"}
			writeResult(t, first, 1)

			// A sweep that cannot start must not pass, and must not cost the night its verdict.
			mistyped := *plan
			mistyped.Load = func() (Inputs, error) { return Inputs{}, os.ErrInvalid }
			for range 2 {
				_, err = mistyped.Run(t.Context())
				require.ErrorIs(t, err, os.ErrInvalid)
				latest, err := ReadResult(plan.Dir, slices.Max(numbersIn(t, plan.Dir)))
				require.NoError(t, err)
				require.False(t, latest.Passed())
				require.Equal(t, night != "" && (status == 1 || status == 4), latest.Verdict != nil)
			}

			var phases []Phase
			plan.Watcher = phaseWatcher(func(p Phase) { phases = append(phases, p) })
			again, err := plan.Run(t.Context())
			require.NoError(t, err)
			if night == "" || status == 2 || status == 3 {
				require.Equal(t, &Verdict{}, again.Verdict)
				require.Equal(t, []int{1, 2}, numbersIn(t, plan.Dir))
			} else {
				require.Equal(t, first.Verdict, again.Verdict)
				require.Equal(t, []Phase{Standing}, phases)
				require.Equal(t, []int{1}, numbersIn(t, plan.Dir))
			}
		}
	}
}

// writeResult writes a result file as another release or another machine might have left it.
func writeResult(t *testing.T, r *Result, number int) {
	text, err := json.Marshal(r)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(resultPath(r.Dir, number), text, 0o666))
}

func TestRandomSeedsAreExactInJSON(t *testing.T) {
	a, b := timed(""), timed("")
	require.NotEqual(t, a.First, b.First)
	require.Greater(t, a.Range().Len(), uint64(1<<51))
	require.LessOrEqual(t, a.Range().To, uint64(1<<53))
}

func TestDirectoryKeepsTheLatestResults(t *testing.T) {
	dir, _ := interrupted(t)
	for n := 2; n <= resultsMax; n++ {
		require.NoError(t, os.WriteFile(resultPath(dir, n), nil, 0o666))
	}
	correct.begin(t, timed(dir))
	numbers := numbersIn(t, dir)
	require.Len(t, numbers, resultsMax)
	require.Equal(t, resultsMax+1, numbers[resultsMax-1])
}

func TestStoreLocksDirectory(t *testing.T) {
	dir := t.TempDir()
	s := correct.begin(t, planned(dir, Range{To: 1}))
	_, err := openStore(timed(dir))
	require.ErrorContains(t, err, "is in use by process ")
	require.Equal(t, []int{1}, numbersIn(t, dir))
	require.NoError(t, s.close())
	correct.begin(t, timed(dir))
}

func TestOpenStoreRemovesTemporaryFiles(t *testing.T) {
	dir, _ := interrupted(t)
	for name, kept := range map[string]bool{".a.replay123": false, "sweeps/.1.json45": false, "a.replay": true} {
		name = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(name, nil, 0o666))
		require.NoError(t, correct.begin(t, timed(dir)).close())
		require.Equal(t, kept, exists(name), name)
	}
}

func TestReplacedDirectory(t *testing.T) {
	dir := t.TempDir()
	s := correct.begin(t, timed(dir))
	if os.RemoveAll(dir) != nil {
		t.Skip("this system does not remove open files")
	}
	correct.begin(t, timed(dir)) // Another sweep takes over the name.

	require.ErrorContains(t, s.save(), "was removed or replaced")
	require.ErrorContains(t, s.checkpoint(), "was removed or replaced")
	require.ErrorContains(t, s.shrink(t.Context(), 1, func(_, _ int) {}), "was removed or replaced")
}

func TestSweepThatCannotStartReplacesAnEarlierVerdict(t *testing.T) {
	dir := t.TempDir()
	correct.night(t, dir, Range{To: 1})
	plan := PlanOf(dir, contended, Flags{}, Inputs{})
	plan.Load = func() (Inputs, error) { return Inputs{}, os.ErrInvalid }
	_, err := plan.Run(t.Context())
	require.ErrorIs(t, err, os.ErrInvalid)

	latest, err := ReadResult(dir, 2)
	require.NoError(t, err)
	require.Nil(t, latest.Verdict)
}

func TestCancellationInAnyPhaseLeavesTheSweepUnfinished(t *testing.T) {
	want := busy.night(t, t.TempDir(), Range{To: 10})
	for _, last := range []Phase{Replaying, Seeding, Shrinking} {
		ctx, cancel := context.WithCancel(t.Context())
		plan := PlanOf(t.TempDir(), contended, Flags{Seeds: Range{To: 10}}, Inputs{Client: busy.built()})
		plan.Watcher = phaseWatcher(func(p Phase) {
			if p == last {
				cancel()
			}
		})
		r, err := plan.Run(ctx)
		require.NoError(t, err)
		require.Nil(t, r.Verdict)

		got := busy.night(t, plan.Dir, plan.Flags.Seeds)
		require.Equal(t, []int{1}, numbersIn(t, plan.Dir))
		require.Equal(t, load(t, want[0].ReplayFile), load(t, got[0].ReplayFile))
	}
}
