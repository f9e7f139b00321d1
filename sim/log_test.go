package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
)

// talker is a client that logs another line in every step, even of a repeated run.
type talker struct {
	adapter.Client
	lines *int
}

func (c talker) TakeLog() []string {
	*c.lines++
	return []string{fmt.Sprint("line ", *c.lines)}
}

func TestResultHasTheLogBeforeTheViolation(t *testing.T) {
	silent := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	a, lines := *silent, 0
	a.New = func() adapter.Client { return talker{silent.New(), &lines} }
	runner := sim.NewRunner(&a)
	config := sim.Config{Scenario: "calm", Clients: 3, Ops: 64}

	var res sim.Result
	seedtest.Find(t, 1000, "fails after a client has logged more than 10 lines", func(seed uint64) bool {
		logged := map[int16][]int64{} // the step of each line, by client
		res, _ = runner.Run(seed, sim.Config{Spec: config.Spec, Event: func(e *trace.Event) {
			if e.Kind == trace.ClientLogged {
				logged[e.Client] = append(logged[e.Client], e.Step)
			}
		}})
		if res.Verdict != sim.Violation {
			require.Nil(t, res.Log)
			return false
		}
		steps := logged[res.Failure.Event.Client]
		return len(steps) > 10 && steps[10] <= res.Step
	})
	res, err := runner.Run(res.Seed, config) // The log must not depend on tracing.
	require.NoError(t, err)
	require.Greater(t, res.Steps, res.Step, "the run goes on after the violation")
	require.Equal(t, []int16{res.Failure.Event.Client}, res.Log.Clients)
	require.Len(t, res.Log.Lines, 10)
	require.Equal(t, res.Step, res.Log.Lines[9].Step)
	for _, line := range res.Log.Lines {
		require.Equal(t, res.Failure.Event.Client, line.Client)
	}

	again, err := runner.Run(res.Seed, config)
	require.NoError(t, err)
	require.NotEqual(t, res.Log, again.Log)
	require.True(t, res.SameRun(&again))
}

func TestQuotedLogIsNotCompared(t *testing.T) {
	first := sim.Result{Failure: &trace.Failure{QuotesLog: true}, Evidence: []string{"printed: at 0x1000"}}
	second := sim.Result{Failure: &trace.Failure{QuotesLog: true}, Evidence: []string{"printed: at 0x2000"}}
	require.True(t, first.SameRun(&second))
}
