package summary

import (
	"encoding/json"
	"slices"

	"ticketing/checker/invariant"
	"ticketing/model/rule"
)

// A Scorecard tallies the results of a set of runs for each invariant. It is indexed by [rule.Invariant].
//
// In JSON it is an array of objects, each with "rule", "status" and the fields of [Tally].
type Scorecard [rule.NumInvariants]Tally

// A Tally holds the run and evaluation counts for one invariant.
type Tally struct {
	Checked      uint64 `json:"checked,omitempty"`      // runs whose checks included the invariant
	Unobservable uint64 `json:"unobservable,omitempty"` // runs whose client is unable to exercise it
	Exercised    uint64 `json:"exercised"`              // runs in which the client could have broken it
	Broken       uint64 `json:"broken"`                 // runs in which the client broke it
	FirstSeed    uint64 `json:"first_seed"`             // the lowest seed that broke it, if Broken is not 0

	Evaluations uint64 `json:"evaluations"` // number of times the client obeyed it; 0 for a policy invariant
}

// A Status summarizes a [Tally].
type Status string

// Possible statuses. Only Held is evidence that the client obeys the rule.
const (
	Held          Status = "held"
	Broken        Status = "broken"
	NotExercised  Status = "not exercised"
	NotObservable Status = "not observable"
	NotChecked    Status = "not checked"
)

// Status returns the status implied by t's counts.
func (t Tally) Status() Status {
	switch {
	case t.Broken > 0:
		return Broken
	case t.Exercised > 0:
		return Held
	case t.Checked == 0:
		return NotChecked
	case t.Unobservable == t.Checked:
		return NotObservable
	}
	return NotExercised
}

// With returns the IDs of the invariants in the set that have the given status.
func (s *Scorecard) With(status Status, among rule.Set) (ids []string) {
	for i := range among.All {
		if s[i].Status() == status {
			ids = append(ids, i.String())
		}
	}
	return ids
}

// Checked reports whether any run checked an invariant in the set.
func (s *Scorecard) Checked(among rule.Set) bool { return len(s.With(NotChecked, among)) < among.Len() }

// scorecardOf returns the scorecard of one run.
func scorecardOf(seed uint64, checked rule.Set, score invariant.Score) (s Scorecard) {
	for i := range s {
		count := func(set rule.Set) uint64 { return uint64(set&checked) >> i & 1 }
		s[i] = Tally{
			Checked:      count(checked),
			Unobservable: count(score.Unobservable),
			Exercised:    count(score.Exercised),
			Broken:       count(score.Broken),
		}
		if i < rule.NumContract {
			s[i].Evaluations = count(checked) * uint64(score.Evaluations[i])
		}
		if s[i].Broken > 0 {
			s[i].FirstSeed = seed
		}
	}
	return s
}

// add adds other to s. Addition is commutative and associative.
func (s *Scorecard) add(other *Scorecard) {
	for i := range s {
		t, o := &s[i], &other[i]
		if o.Broken > 0 && (t.Broken == 0 || o.FirstSeed < t.FirstSeed) {
			t.FirstSeed = o.FirstSeed
		}
		t.Checked += o.Checked
		t.Unobservable += o.Unobservable
		t.Exercised += o.Exercised
		t.Broken += o.Broken
		t.Evaluations += o.Evaluations
	}
}

type tallyJSON struct {
	Rule   string `json:"rule"`
	Status Status `json:"status"`
	Tally
}

// MarshalJSON encodes s in the format documented on [Scorecard].
func (s Scorecard) MarshalJSON() ([]byte, error) {
	rows := make([]tallyJSON, len(s))
	for i, t := range s {
		rows[i] = tallyJSON{Rule: rule.Invariants[i].ID, Status: t.Status(), Tally: t}
	}
	return json.Marshal(rows)
}

// UnmarshalJSON decodes the output of MarshalJSON, ignoring invariants unknown to this build.
func (s *Scorecard) UnmarshalJSON(data []byte) error {
	var rows []tallyJSON
	err := json.Unmarshal(data, &rows)
	*s = Scorecard{}
	for _, row := range rows {
		if i := slices.IndexFunc(rule.Invariants, func(r rule.Rule) bool { return r.ID == row.Rule }); i >= 0 {
			s[i] = row.Tally
		}
	}
	return err
}
