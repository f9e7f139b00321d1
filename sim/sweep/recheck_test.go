package sweep

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/replay"
)

// storeWithFinding returns a store in which a faulty client has failed one of 20 seeds. The stored result is first
// passed to edit, along with a seed that passes.
func storeWithFinding(t *testing.T, edit func(r *sim.Result, passing uint64)) (*Store, Plan) {
	client := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	p := Plan{Build: 1, Spec: sim.Spec{Scenario: "capacity"}, Commit: "old"}
	runner := sim.NewRunner(client)
	var failing, passing sim.Result
	var file *replay.File
	for seed := uint64(0); file == nil || passing.Verdict == 0; seed++ {
		f, res, err := replay.Record(runner, seed, sim.Config{Spec: p.Spec})
		require.NoError(t, err)
		if !Fails(&res) {
			passing = res
		} else if file == nil {
			file, failing = f, res
		}
	}
	edit(&failing, passing.Seed)
	file.Symptom = failing.Symptom

	s, err := OpenStore(t.TempDir(), client, noComment)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	_, err = s.Begin(p, false)
	require.NoError(t, err)
	c := Chunk{Build: p.Build, Spec: p.Spec, Sum: Sum{Seeds: 19}}
	c.addResult(&failing)
	require.NoError(t, s.append(entry{Chunk: &c}))
	require.NoError(t, file.Save(replayFileName(s.dir, &c.Findings[0])))
	return s, Plan{Build: 2, Spec: p.Spec, Commit: "new"}
}

func TestFindingStaysRedUntilFixed(t *testing.T) {
	type change struct{ symptom, draws, seed, lostFile, fix bool }
	for name, c := range map[string]change{
		"symptom":        {symptom: true},
		"draws":          {draws: true},
		"lost file":      {lostFile: true},
		"draws and seed": {draws: true, seed: true},
		"all at once":    {symptom: true, draws: true, seed: true},
		"draws and fix":  {draws: true, fix: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, next := storeWithFinding(t, func(r *sim.Result, passing uint64) {
				if c.symptom {
					r.Symptom = "an earlier wording"
				}
				if c.seed {
					r.Seed = passing
				}
			})
			name := s.Findings()[0].ReplayFile
			file, err := replay.Load(name)
			require.NoError(t, err)
			if c.draws {
				for i := range file.Draws {
					file.Draws[i].Name += "-renamed"
				}
				require.NoError(t, file.Save(name))
			}
			if c.lostFile {
				require.NoError(t, os.Remove(name))
			}
			if c.fix {
				s.adapter = nil
			}

			_, err = s.Begin(next, false)
			require.NoError(t, err)
			f := s.Findings()[0]
			if c.fix {
				require.Equal(t, Fixed, f.State)
				require.Equal(t, &Evidence{Replay: Diverged, Clean: 180, Needed: 180}, f.Evidence)
				return
			}
			require.Equal(t, Ongoing, f.State)
			require.Equal(t, c.draws || c.lostFile, f.Commit == "new")
			file, err = replay.Load(f.ReplayFile)
			require.NoError(t, err)
			_, res, err := file.Replay(sim.NewRunner(s.adapter), sim.Config{})
			require.NoError(t, err)
			require.True(t, Fails(&res))
		})
	}
}
