package timeline

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
)

func TestLogIsBounded(t *testing.T) {
	const lines = 3*LogLinesMax + 2
	r := NewRecorder(nil)
	config := r.Config(sim.Config{})
	config.Start(&trace.Header{Clients: 2})
	for i := range lines {
		step := int64(1 + i/100)
		config.Event(&trace.Event{Kind: trace.ClientLogged, Step: step, Client: int16(i % 2), Data: fmt.Append(nil, i)})
		require.LessOrEqual(t, len(r.recent), 2*LogLinesMax)
	}

	tl := r.Timeline(&sim.Result{Verdict: sim.Violation, Step: 300, Log: &sim.Log{Clients: []int16{1}}})
	require.Len(t, tl.Events, LogLinesMax)
	require.Equal(t, lines-LogLinesMax, tl.Run.LogDropped)

	// A counterexample has the last lines of the client that it is about, and none from after the violation.
	causal := tl.Select(func(e *Event) bool { return e.Causal })
	require.Len(t, causal, causalLogLinesMax)
	require.Equal(t, "client 1 logs: 29961", causal[0].Text)
	require.Equal(t, "client 1 logs: 29999", causal[len(causal)-1].Text)
}

func TestLogLineIsShownOnce(t *testing.T) {
	r := NewRecorder(nil)
	config := r.Config(sim.Config{})
	config.Start(&trace.Header{Clients: 1})
	config.Event(&trace.Event{Kind: trace.ClientLogged, Step: 1, Data: []byte("connected")})
	config.Event(&trace.Event{Kind: trace.ClientLogged, Step: 2, Data: []byte("last words")})

	tl := r.Timeline(&sim.Result{
		Verdict: sim.Violation, Step: 2, Failure: &trace.Failure{QuotesLog: true},
		Evidence: []string{"deadlock", "printed: connected", "printed: last words"},
	})
	require.Contains(t, tl.Text(), "logs: connected")
	require.NotContains(t, tl.Text(), "last words")
	require.Equal(t, []string{"deadlock", "printed: last words"}, tl.Run.Explanation)
}
