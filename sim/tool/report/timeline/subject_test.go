package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
)

func TestFailureInsideTheClientNamesAndMarksItsCall(t *testing.T) {
	acquire, release := trace.OpOf(2, trace.PartAcquire), trace.OpOf(2, trace.PartRelease)
	events := []trace.Event{
		{Kind: trace.AcquireCalled, Op: acquire},
		{Kind: trace.OutcomeReached, Op: acquire, Outcome: trace.Granted, Token: 7},
		{Kind: trace.ReleaseCalled, Op: release, Token: 7},
		{Kind: trace.AcquireCalled, Op: acquire, Key: 1},
		{Kind: trace.CloseCalled, Op: trace.CloseOp, Key: trace.None},
		{Kind: trace.TimerFired, Key: trace.None},
	}
	for about, want := range map[trace.Subject]struct {
		headline string
		marked   []int
	}{
		{Op: acquire, Token: 7, Method: "Do"}: {"caller 2, lock a: wrong", []int{1, 3}},
		{Op: acquire}:                         {"caller 2, lock b: wrong", []int{4, 6}},
		{Op: acquire, Token: 8}:               {"caller 2, lock b: wrong", []int{4, 6}}, // before the caller has it
		{Op: trace.CloseOp}:                   {"client 0: wrong", []int{5, 6}},
		{Token: 8}:                            {"wrong", []int{6}}, // an orphan
	} {
		r := NewRecorder(nil)
		emit := start(r)
		for i, e := range events {
			e.Step, e.Node = int64(1+i), trace.None
			emit(&e)
		}
		f := &trace.Failure{About: &about, Clients: []int16{0}}
		s := r.Timeline(&sim.Result{Verdict: sim.Violation, Step: 6, Failure: f, Evidence: []string{"wrong"}})

		var marked []int
		for _, e := range s.Select(func(e *Event) bool { return e.IsEvidence }) {
			marked = append(marked, e.N)
		}
		require.Equal(t, want.headline, s.Run.Explanation[0], about)
		require.Equal(t, want.marked, marked, about)
		if about.Method != "" {
			require.Regexp(t, `\n> +1 .* calls acquire: .* \(Do\)\n`, s.Text())
		}
	}
}
