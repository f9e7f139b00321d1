package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/replay"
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
		s := session.New(&a)
		file, res, err := replay.Record(s, 1, sim.Config{Scenario: "calm", Clients: 1, Callers: 1})
		require.NoError(t, err)

		var out strings.Builder
		stacks, err := stacksAt(s, file, &res)
		require.NoError(t, err)
		printStacks(&out, stacks)
		want := fmt.Sprintf("the goroutines of client 0 after step %d:\n    %d inputs\n", res.Step-earlier, 3-earlier)
		require.Equal(t, want, out.String())
	}
}
