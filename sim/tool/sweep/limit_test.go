package sweep_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/host"
	"ticketing/sim/property"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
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

var oneClient = sim.Spec{Scenario: "capacity", Clients: 1, Callers: 8, Keys: 1, Ops: 64}

// planOf returns the plan of a sweep of three seeds.
func planOf(dir string, first uint64, a *adapter.Adapter) *sweep.Plan {
	flags := sweep.Flags{Seeds: sweep.Range{From: first, To: first + 3}}
	return sweep.PlanOf(dir, oneClient, flags, sweep.Inputs{Client: a})
}

// buggyCore returns a core with a bug, and a seed that finds the bug.
func buggyCore(t *testing.T) (*adapter.Adapter, uint64) {
	buggy := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	return buggy, seedtest.Find(t, 1000, "fails", func(seed uint64) bool {
		res, err := session.New(buggy).Run(seed, sim.Config{Spec: oneClient})
		require.NoError(t, err)
		return res.Fails()
	})
}

// sweepInto runs or continues a whole sweep of three seeds in dir.
func sweepInto(t *testing.T, dir string, first uint64, a *adapter.Adapter) (*sweep.Result, error) {
	r, err := planOf(dir, first, a).Run(t.Context())
	require.Equal(t, err == nil, r.Verdict != nil, "only a sweep without an error is finished")
	return r, err
}

// A sweep runs seeds, repeats them, shrinks findings and replays files. Whichever of those runs meets a limit, the
// sweep stops, and once it is continued, it leaves the same results and files as if nothing had happened.
func TestLimitInAnyRunLeavesNoTrace(t *testing.T) {
	buggy, first := buggyCore(t)
	for name, client := range map[string]*adapter.Adapter{"correct": core.Default, "buggy": buggy} {
		var countdown atomic.Int64
		a := *client
		a.Cost, a.ShrinkSteps = 64, 4000 // for few repetitions and little shrinking
		a.New = func() adapter.Client { return starved{client.New().(*core.Client), &countdown} }
		twice := func(dir string) (results []sim.Hash, files map[string]string, limits int) {
			for len(results) < 2 { // The second sweep replays the findings of the first.
				r, err := sweepInto(t, dir, first, &a)
				for _, f := range sweep.Findings(r) {
					require.Equal(t, "buggy", name, f.ID)
					require.Equal(t, sim.Violation, f.Example.Verdict, f.ID)
					require.NotEqual(t, adapter.PropertyDeterminism, f.Example.Property)
				}
				if err != nil {
					require.ErrorIs(t, err, host.Descriptors)
					require.Regexp(t, `\(in (seed \d+|.*\.replay)\)$`, err)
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
		require.Positive(t, stops) // A restart in a discarded copy of the cluster stops nothing.
		t.Log(name, starts, stops)
	}
}

// A hooked client calls a function whenever it starts.
type hooked struct {
	*core.Client
	onStart func(*adapter.Setup)
}

func (c hooked) Start(now trace.Time, s *adapter.Setup) error {
	c.onStart(s)
	return c.Client.Start(now, s)
}

func (c hooked) CopyFrom(src adapter.Client) { c.Client.CopyFrom(src.(hooked).Client) }

// withHook returns a copy of a, with few repetitions and little shrinking, whose clients call onStart.
func withHook(a *adapter.Adapter, onStart func(*adapter.Setup)) *adapter.Adapter {
	copied := *a
	copied.Cost, copied.ShrinkSteps = 64, 4000
	copied.New = func() adapter.Client { return hooked{a.New().(*core.Client), onStart} }
	return &copied
}

func TestTimeLimitAbandonsNoRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan := planOf("", 0, withHook(core.Default, func(*adapter.Setup) { time.Sleep(time.Minute) }))
		plan.Flags.For = time.Second
		r, err := plan.Run(t.Context())
		require.NoError(t, err)
		require.NotNil(t, r.Verdict)
		require.EqualValues(t, 1, r.Seeds)
	})
}

// An endless client ends every run as the step limit does.
type endless struct{ adapter.Client }

func (endless) Start(trace.Time, *adapter.Setup) error {
	return &trace.Failure{Property: property.StepLimit}
}

// A sweep would save every one of the other failures in a file.
func TestLimitAfterAnAcceptedFailureIsNotAnotherFailure(t *testing.T) {
	a := *core.Default
	a.New = func() adapter.Client { return endless{core.Default.New()} }
	s := session.New(&a)
	s.Known = "match"

	r := sweep.MustReplay(t, s, &replay.File{Spec: oneClient, Verdict: sim.Violation, Property: "match"})
	require.Equal(t, sim.Unknown, r.Result.Verdict)
	require.Equal(t, session.Accepted, r.State)
	require.Empty(t, r.Others)
}

func TestLimitIsAnError(t *testing.T) {
	var countdown atomic.Int64
	countdown.Store(1)
	a := *core.Default
	a.New = func() adapter.Client { return starved{core.Default.New().(*core.Client), &countdown} }
	s := session.New(&a)

	_, err := s.Run(1, sim.Config{Spec: oneClient})
	require.ErrorIs(t, err, host.Descriptors)
	res, err := s.Run(1, sim.Config{Spec: oneClient})
	require.NoError(t, err, "the limit has passed")
	require.Equal(t, sim.Pass, res.Verdict)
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
