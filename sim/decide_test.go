package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

func checksOf(t *testing.T, list string) (checks spec.Checks) {
	require.NoError(t, checks.UnmarshalText([]byte(list)))
	return checks
}

// TestDecide covers every property, with every combination of the other inputs.
func TestDecide(t *testing.T) {
	// Each list of decisions is for a failure that is: new, known, new after a server fault, known after one.
	type decisions [4]Decision
	var (
		always      = decisions{Counts, Counts, Counts, Counts}
		unlessKnown = decisions{Counts, Accepted, Counts, Accepted}
		untilFault  = decisions{Counts, Accepted, Exempt, Exempt}
		never       = decisions{Unselected, Unselected, Unselected, Unselected}
	)
	type row struct{ selected, unselected decisions }
	rows := map[string]row{}
	for ids, want := range map[string]row{
		"panic crash hang quiescence livelock client-determinism client-interface": {unlessKnown, unlessKnown},
		"leak slot-leak close-leak client-io-loop client-redaction":                {unlessKnown, unlessKnown},
		"client-reports":                 {untilFault, untilFault},
		"returns closes paced":           {unlessKnown, never},
		"a-token a-lease a-final a-line": {always, always},
		"nondeterminism clone-differs self-test internal-error steps history-steps": {always, always},
	} {
		for id := range strings.FieldsSeq(ids) {
			rows[id] = want
		}
	}
	for _, p := range property.All() {
		if _, listed := rows[p.ID]; !listed { // the other invariants, and the properties of the history
			rows[p.ID] = row{untilFault, never}
		}
	}

	for id, row := range rows {
		own := spec.Checks(rule.SetOf(id))
		if own == 0 {
			own = spec.CheckLinearizability
		}
		others := (spec.CheckInvariants | spec.CheckLinearizability) &^ own
		byChecks := map[spec.Checks]decisions{0: row.selected, own: row.selected, others: row.unselected}
		for checks, wants := range byChecks {
			for i, want := range wants {
				f := &trace.Failure{Property: id, Rules: rule.SetOf(id), AfterServerFault: i >= 2}
				s, known := Spec{Scenario: "calm", Checks: checks}, spec.Known(id+":another-symptom")
				if i%2 == 1 {
					known = spec.Known(id)
				}
				name := fmt.Sprintf("%s, checks %v, case %d", id, checks, i)
				assert.Equal(t, want, Decide(f, s, known), name)

				s.Scenario = "token-from-backup"
				if id == rule.TokenGrows {
					want = Expected
				}
				assert.Equal(t, want, Decide(f, s, known), name)
			}
		}
	}
}

func TestDecideWithSeveralRules(t *testing.T) {
	f := &trace.Failure{Property: "moved", Rules: rule.Moved.Set() | rule.Paced.Set()}
	require.Equal(t, Counts, Decide(f, Spec{Checks: checksOf(t, "paced")}, ""))
	require.Equal(t, Counts, Decide(f, Spec{}, "paced"))
	require.Equal(t, Accepted, Decide(f, Spec{Checks: checksOf(t, "paced")}, "moved"))

	f.AfterServerFault = true
	require.Equal(t, Counts, Decide(f, Spec{}, ""))
	require.Equal(t, Exempt, Decide(f, Spec{Checks: checksOf(t, "moved")}, ""))
}

func TestMostSevereFailureDecides(t *testing.T) {
	for _, c := range []struct {
		failures, want string
		fails          bool
	}{
		{"", "pass", false},
		{"leak", "pass", false},
		{"leak a-token", "a-token", false},
		{"a-lease", "a-lease", true},
		{"a-token steps", "steps", true},
		{"a-token panic overlap", "panic", true},
		{"leak steps internal-error", "internal-error", true},
		{"self-test overlap", "overlap", true},
	} {
		var failures []*trace.Failure
		for id := range strings.FieldsSeq(c.failures) {
			failures = append(failures, &trace.Failure{Property: id})
		}
		res := Result{Scenario: "token-from-backup"}
		res.decide(failures, "leak")
		assert.Equal(t, c.want, res.ID(), c.failures)
		assert.Equal(t, c.fails, res.Fails(), c.failures)
	}
}

func TestSelectedRuleFailsUnderAnotherName(t *testing.T) {
	r := NewRunner(core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			if effects[i].Outcome == demux.Indeterminate {
				effects[i].Outcome = demux.NotSent
			}
		}
		return effects
	})))
	var res Result
	seedtest.Find(t, 1000, "fails with ends-sent", func(seed uint64) bool {
		var err error
		res, err = r.Run(seed, Config{Ops: 40, Checks: checksOf(t, "not-sent"), FailFast: true})
		require.NoError(t, err)
		return res.Property == "ends-sent"
	})
	require.Contains(t, res.Evidence, "this is also a violation of not-sent")
	require.Equal(t, []string{"not-sent"}, res.Summary.Scorecard.With(summary.Broken, rule.OfContract))
}

func TestCheckMustApplyToTheClient(t *testing.T) {
	minimal := &adapter.Adapter{Name: "minimal", New: core.Default.New}
	minimal.Traits = func(any) trace.Traits { return trace.Traits{} }
	for list, applies := range map[string]bool{
		"contract": true, "invariants": true, "linearizability,match": true,
		"policy": false, "match,pacing": false, "cancel": false, "closes": false,
	} {
		_, err := NewRunner(minimal).Spec(Spec{Checks: checksOf(t, list)})
		assert.Equal(t, applies, err == nil, list)
		assert.NoError(t, CheckApplicable(Spec{Checks: checksOf(t, list)}, core.Default), list)
	}
}

func TestFaultMustApply(t *testing.T) {
	minimal := &adapter.Adapter{Name: "minimal", New: core.Default.New}
	minimal.Traits = func(any) trace.Traits { return trace.Traits{} }
	serverFault := fault.GrantsLost.String()
	_, itsScenario, _ := strings.Cut(serverFault, ".")
	for s, applies := range map[Spec]bool{
		{Faults: "drop,net.split"}:                   true,
		{Faults: "cancel=0,caller.deadline=0"}:       true,
		{Faults: "cancel"}:                           false,
		{Faults: "drop,caller.deadline=0.5"}:         false,
		{Faults: serverFault}:                        true,
		{Faults: serverFault, Scenario: itsScenario}: true,
		{Faults: serverFault, Scenario: "calm"}:      false,
	} {
		_, err := NewRunner(minimal).Spec(s)
		assert.Equal(t, applies, err == nil, "%s: %v", s.Label(), err)
	}
}
