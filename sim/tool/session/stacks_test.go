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
	"ticketing/sim/tool/session"
)

// dumper is a client that fails at its third input. Its stacks say how many inputs it has had.
type dumper struct {
	adapter.Client
	crashes bool // it has no stacks after its failure
	inputs  int
}

func (d *dumper) Start(now trace.Time, s *adapter.Setup) error {
	d.inputs = 0
	return d.Client.Start(now, s)
}

func (d *dumper) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if d.inputs++; d.inputs == 3 {
		return nil, &trace.Failure{Property: adapter.PropertyPanic}
	}
	return d.Client.Step(now, in)
}

func (d *dumper) Stacks() []string {
	if d.crashes && d.inputs == 3 {
		return nil
	}
	return []string{fmt.Sprint(d.inputs, " inputs")}
}

func TestStacks(t *testing.T) {
	for crashes, earlier := range map[bool]int64{false: 0, true: 1} {
		a := *core.Default
		a.New = func() adapter.Client { return &dumper{Client: core.Default.New(), crashes: crashes} }
		spec := sim.Spec{Scenario: "calm", Clients: 1, Callers: 1}
		run := investigate(t, session.New(&a), session.Request{Seed: 1, Spec: spec, Stacks: true})

		var out strings.Builder
		run.Timeline.WriteStacks(&out)
		want := fmt.Sprintf("the goroutines of client 0 after step %d:\n    %d inputs\n", run.Result.Step-earlier,
			3-earlier)
		require.Equal(t, want, out.String())
	}
}

// The stacks come from a simulation of their own, which counts like any other.
func TestFailureWhileCollectingStacksCounts(t *testing.T) {
	starts := 0
	a := *core.Default
	a.New = func() adapter.Client {
		if starts++; starts == 3 {
			return &dumper{Client: core.Default.New()}
		}
		return core.Default.New()
	}
	run := investigate(t, session.New(&a), session.Request{Spec: sim.Spec{Scenario: "calm", Clients: 1}, Stacks: true})
	require.ErrorContains(t, run.Err(), "another run fails with panic")
}
