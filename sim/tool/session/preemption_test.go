package session_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// A racyGuest is the core with synchronizing points in each step. It panics if, in the step of a release, it is
// preempted at the second point before the function "lock", counted from its previous preemption.
type racyGuest struct {
	sim.Client
	functions []string
	caller    string
	preempter adapter.Preempter
}

func (c *racyGuest) Start(now trace.Time, s *adapter.Setup) error {
	c.preempter = s.Preempter
	return c.Client.Start(now, s)
}

func (c *racyGuest) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	locks := 0
	d := c.preempter.Distance()
	for _, function := range c.functions {
		if function == "lock" {
			locks++
		}
		if d.Points--; d.Points != 0 || !d.Sync {
			continue
		}
		if c.preempter.Passes(adapter.PreemptionPoint{Function: function, Caller: c.caller}) {
			d.Points = 1
			continue
		}
		c.preempter.Preempted(function, 0)
		if function == "lock" && locks == 2 && in.Kind == adapter.Release {
			return nil, &trace.Failure{Property: adapter.PropertyPanic}
		}
		locks, d = 0, c.preempter.Distance()
	}
	return c.Client.Step(now, in)
}

func racySession(caller string, functions ...string) *session.Session {
	a := *core.Default
	a.Name, a.Guest = "./racy", true
	a.ShrinkSteps = 100_000 // for few fuzzed runs
	a.New = func() sim.Client { return &racyGuest{Client: core.Default.New(), functions: functions, caller: caller} }
	return session.New(&a)
}

func TestPreemptionIsFoundAgainByLocation(t *testing.T) {
	before := racySession("step", "send", "lock", "lock")

	// An edit adds so many points that few distances reach the race at all.
	var added []string
	for i := range 20 {
		added = append(added, fmt.Sprint("counter", i))
	}
	added = append(added, "send", "lock", "counter", "lock")
	after := racySession("step", added...)
	renamed := racySession("renamed", added...)

	config := sim.Config{Scenario: "calm", Ops: 40, Faults: "client.switch=0.7,others=0"}
	var file *replay.File
	seedtest.Find(t, 1000, "shows a race that is not found again by chance", func(seed uint64) bool {
		file, _, _ = replay.Record(before, seed, config)
		require.NoError(t, file.Locate(before))
		if !file.Fails() {
			return false
		}
		// Fuzzed run 3 is the first that ignores the callers. The runs before it can hit the race only by chance.
		why := mustReplay(t, renamed, file).Why
		return why != "" && !strings.Contains(why, "fuzzed run 1 ") && !strings.Contains(why, "fuzzed run 2 ")
	})
	require.Regexp(t, `\npreemption \d+ sync lock in step 1 1\ndraws\n`, string(file.Text()))
	file, err := replay.Parse(file.Text())
	require.NoError(t, err)

	r := mustReplay(t, after, file)
	require.Equal(t, session.StillFails, r.State)
	require.Equal(t, "the recorded run passes, but fuzzed run 1 does not", r.Why)
	require.Equal(t, file.Step, r.Result.Step)
	again, err := r.File.Replay(after, sim.Config{})
	require.NoError(t, err)
	require.NoError(t, again.Diverged, "the run that was found is an ordinary recording")
	require.True(t, file.Expects(again.Result))

	r = mustReplay(t, renamed, file)
	require.Equal(t, session.StillFails, r.State)
	require.Equal(t, file.Step, r.Result.Step)

	r = mustReplay(t, racySession("step", "send", "lock"), file)
	require.Equal(t, session.NotReproduced, r.State)
	require.Regexp(t, `^none of \d+ fuzzed runs fails$`, r.Why)
}
