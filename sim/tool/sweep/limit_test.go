package sweep_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// A starved client fails to start once, when the shared countdown reaches zero.
type starved struct {
	*core.Client
	countdown *atomic.Int64
}

func (c starved) Start(now trace.Time, s *adapter.Setup) error {
	if c.countdown.Add(-1) == 0 {
		return os.NewSyscallError("pipe", syscall.EMFILE)
	}
	return c.Client.Start(now, s)
}

func (c starved) CopyFrom(src adapter.Client) { c.Client.CopyFrom(src.(starved).Client) }

// sweepInto runs or continues a whole sweep in dir.
func sweepInto(t *testing.T, dir string, a *adapter.Adapter) (*sweep.Result, error) {
	spec := contended
	spec.Clients = 1
	r := sweep.NewResult(spec, sweep.Flags{Seeds: sweep.Range{To: 3}}, "")
	r.Dir = dir
	store, err := sweep.OpenStore(r)
	require.NoError(t, err)
	defer store.Close()
	require.NoError(t, store.Begin(a, report.Comment))
	if err := store.Replay(t.Context()); err != nil {
		return r, err
	}
	_, err = sweep.Run(t.Context(), sweep.Options{
		Spec: r.Spec, Seeds: r.Range(), Done: r.Sum, Workers: 1, Adapter: a,
		Progress: func(total *sweep.Total) error {
			r.Sum = total.Sum
			return store.Checkpoint()
		},
	})
	if err == nil {
		err = store.Shrink(t.Context(), 1)
	}
	require.NoError(t, store.Save())
	return r, err
}

// A sweep runs seeds, repeats them, shrinks findings and replays files. Whichever of those runs meets a limit, the
// sweep stops, and once it is continued, it leaves the same results and files as if nothing had happened.
func TestLimitInAnyRunLeavesNoTrace(t *testing.T) {
	buggy := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	for name, client := range map[string]*adapter.Adapter{"correct": core.Default, "buggy": buggy} {
		var countdown atomic.Int64
		a := *client
		a.Cost, a.ShrinkSteps = 64, 4000 // for few repetitions and little shrinking
		a.New = func() adapter.Client { return starved{client.New().(*core.Client), &countdown} }
		twice := func(dir string) (results []sim.Hash, files map[string]string, limits int) {
			for len(results) < 2 { // The second sweep replays the findings of the first.
				r, err := sweepInto(t, dir, &a)
				for _, f := range sweep.Findings(r) {
					require.Equal(t, "buggy", name, f.ID)
					require.Equal(t, sim.Violation, f.Example.Verdict, f.ID)
					require.NotEqual(t, adapter.PropertyDeterminism, f.Example.Property)
				}
				if err != nil {
					require.ErrorIs(t, err, host.Descriptors)
					require.Regexp(t, `\(in (seed [0-2]|.*\.replay)\)$`, err)
					limits++
					continue
				}
				results = append(results, r.Hash)
			}
			return results, replayFiles(t, dir), limits
		}

		wantResults, wantFiles, _ := twice(t.TempDir())
		require.Equal(t, name == "buggy", len(wantFiles) > 0)
		starts, stops := int(-countdown.Load()), 0
		for n := 1; n <= starts; n++ {
			countdown.Store(int64(n))
			results, files, limits := twice(t.TempDir())
			stops += limits
			require.Equal(t, wantResults, results, "%s, start %d", name, n)
			require.Equal(t, wantFiles, files, "%s, start %d", name, n)
		}
		require.Positive(t, stops) // Some starts only scramble a copied cluster, and their errors do not matter.
		t.Log(name, starts, stops)
	}
}

// Store.Replay would save every one of the other failures in a file.
func TestLimitAfterAnAcceptedFailureIsNotAnotherFailure(t *testing.T) {
	var countdown atomic.Int64
	countdown.Store(1)
	a := *core.Default
	a.New = func() adapter.Client { return starved{core.Default.New().(*core.Client), &countdown} }
	s := sweep.NewSession(&a)
	s.Known = "match"

	r := s.Replay(&replay.File{Spec: contended, Verdict: sim.Violation, Property: "match"}, false)
	require.Equal(t, sim.Unknown, r.Result.Verdict)
	require.Equal(t, sweep.Accepted, r.State)
	require.Empty(t, r.Others)
}

func replayFiles(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	names, _ := filepath.Glob(dir + "/*.replay")
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		files[filepath.Base(name)] = string(text)
	}
	return files
}
