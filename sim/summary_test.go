package sim

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

func summaryOf(t *testing.T, seeds uint64, c Config) (sum Summary) {
	r := NewRunner(nil)
	for seed := range seeds {
		res, err := r.Run(seed, c)
		require.NoError(t, err)
		_, operations := res.Summary.Counts(Operations)
		require.EqualValues(t, res.Ops, operations)
		sum.Add(&res.Summary)
	}
	return sum
}

// nonzero returns the counts of a section that are not zero.
func nonzero(s Summary, section Section) map[string]uint64 {
	byName := map[string]uint64{}
	counts, _ := s.Counts(section)
	for _, c := range counts {
		if c.N > 0 {
			byName[c.Name] = c.N
		}
	}
	return byName
}

func TestSummaryOfMix(t *testing.T) {
	const seeds = 1000
	var expiries uint64
	mix := summaryOf(t, seeds, Config{Event: func(e *trace.Event) {
		if e.Kind == trace.LockFreed && !e.Released {
			expiries++
		}
	}})

	histories := nonzero(mix, Histories)
	require.EqualValues(t, seeds, histories["linearizable"]+histories["vacuous"]+histories["expected-violation"])
	require.Len(t, mix.Scorecard.With(Held), rule.NumInvariants)
	faults, _ := mix.Counts(Faults)
	require.Len(t, nonzero(mix, Faults), len(faults))
	require.Equal(t, expiries, nonzero(mix, Faults)["lease-expiry"])

	text, err := json.Marshal(mix)
	require.NoError(t, err)
	var decoded Summary
	require.NoError(t, json.Unmarshal(text, &decoded))
	require.Equal(t, mix, decoded)
}

func TestCalmTestsLess(t *testing.T) {
	calm := summaryOf(t, 200, Config{Scenario: "calm"})
	require.Contains(t, calm.Scorecard.With(Held), "match")
	require.Contains(t, calm.Scorecard.With(NotExercised), "fatal")
	require.NotContains(t, nonzero(calm, Faults), "leader-change")
	require.NotContains(t, nonzero(calm, Faults), "drop")
}

// Stopping a correct run at any step leaves a linearizable history.
func TestStoppedRunsAreLinearizable(t *testing.T) {
	r := NewRunner(nil)
	for seed := range uint64(2000) {
		res, err := r.Run(seed, Config{Scenario: "swarm", StepsMax: 1 + int64(seed%200)})
		require.NoError(t, err)
		histories := nonzero(res.Summary, Histories)
		require.EqualValues(t, 1, histories["linearizable"]+histories["vacuous"], "seed %d: %v", seed, histories)
	}
}

func TestHistoryFileKeepsVerdict(t *testing.T) {
	r := NewRunner(nil)
	for seed := range uint64(1000) {
		_, err := r.Run(seed, Config{})
		require.NoError(t, err)
		var file bytes.Buffer
		require.NoError(t, history.WriteText(&file, r.history.History()))
		h, err := history.Read(&file)
		require.NoError(t, err, "seed %d", seed)

		want, got := checker.Check(r.history.History()), checker.Check(h)
		require.Equal(t, want.Verdict, got.Verdict, "seed %d", seed)
		require.Equal(t, want.Property, got.Property, "seed %d", seed)
		require.Equal(t, r.history.History().Header, h.Header)
	}
}

func TestFirstFailureStands(t *testing.T) {
	for _, c := range []struct {
		first   Verdict
		checked checker.Verdict
		want    Verdict
		shown   bool
	}{
		{first: Assumption, checked: checker.Pass, want: Assumption},
		{first: Assumption, checked: checker.Violation, want: Assumption},
		{first: Assumption, checked: checker.Invalid, want: Violation, shown: true},
		{first: Unknown, checked: checker.InternalError, want: InternalError, shown: true},
		{first: Violation, checked: checker.Invalid, want: Violation, shown: true},
	} {
		res := Result{Verdict: c.first}
		res.addChecked(&model.History{}, &checker.Result{Verdict: c.checked, Evidence: []string{"why"}})
		require.Equal(t, c.want, res.Verdict)
		require.Equal(t, c.shown, len(res.Evidence) > 0)
	}
}

func TestViolationIsExpectedOnlyIfDeclared(t *testing.T) {
	for scenario, want := range map[string]string{"grants-lost": "expected-violation", "calm": "violation"} {
		res := Result{Spec: Spec{Scenario: scenario}, Verdict: Assumption, Property: "a-lease"}
		res.summarize(0, &model.History{}, &checker.Result{Verdict: checker.Violation}, &probe.Counts{})
		require.Equal(t, map[string]uint64{want: 1}, nonzero(res.Summary, Histories))
	}
}
