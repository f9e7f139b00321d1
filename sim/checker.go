// Package sim runs simulated worlds and judges them. One seed gives one world, and one world gives one Result.
//
// Every client of a world runs in step with the specification (sim/internal/reference). The audits know what really happened
// (checker/invariant), and the judges of the history know only what callers saw (checker).
package sim

import (
	"fmt"
	"slices"
	"strconv"

	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// Config says how to run a world.
type Config struct {
	Scenario string        // empty: Mix
	Source   choice.Source // of all that is chosen; nil: the seed
	StepsMax int64         // a longer run ends as Inconclusive; 0: the bound of the scenario
	// FastHistory asks Porcupine about the history only if the greedy judge finds something.
	FastHistory bool
	// CloneEvery replaces the world by a copy of itself after so many steps, again and again. The result is the same.
	// 0: never.
	CloneEvery int64
	Event      func(*trace.Event)     // is called with each event, unless it is nil
	Step       func(*cluster.Cluster) // is called after each step, unless it is nil
}

// Result is the verdict on a world, with its reasons.
type Result struct {
	Seed     uint64     `json:"seed"`
	Scenario string     `json:"scenario"`
	Verdict  Verdict    `json:"verdict"`
	Property string     `json:"property,omitempty"` // ID of what is violated, or the bound that was reached
	At       clock.Time `json:"at_ns"`              // when that showed
	Step     int64      `json:"step"`               // number of the step that showed it
	Evidence []string   `json:"facts,omitempty"`    // that contradict each other, a line each
	Hash     Hash       `json:"hash"`               // of all events
	Steps    int64      `json:"steps"`
	Ops      int64      `json:"operations"` // in the history
}

// Verdict says how a run ended.
type Verdict uint8

// The verdicts.
const (
	Pass          Verdict = iota + 1
	Violation             // the client violates a property
	Assumption            // the service violates an assumption of the protocol
	Unknown               // a bound was reached first
	InternalError         // the judges contradict each other: this project has a bug
)

var verdictNames = [...]string{"none", "pass", "violation", "assumption", "inconclusive", "disagreement"}

func (v Verdict) String() string { return verdictNames[v] }

func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

func (v *Verdict) UnmarshalText(text []byte) error {
	i := slices.Index(verdictNames[:], string(text))
	if i < int(Pass) {
		return fmt.Errorf("%.40q is not a verdict", text)
	}
	*v = Verdict(i)
	return nil
}

// Hash identifies the events of a world, or what a build does with its seeds. Its text has 16 hexadecimal digits.
type Hash uint64

func (h Hash) String() string { return fmt.Sprintf("%016x", uint64(h)) }

func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

func (h *Hash) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("%.40q has not 16 hexadecimal digits", text)
	}
	*h = Hash(n)
	return nil
}

// Scenarios are the names of the scenarios. The first is the default, Mix.
func Scenarios() []string {
	names := []string{Mix}
	for _, s := range scenario.All {
		names = append(names, s.Name)
	}
	return names
}

// Declares reports whether a scenario violates an assumption on purpose. A world that shows it passes.
func Declares(name, assumption string) bool {
	s, ok := scenario.Find(name)
	return ok && s.Breaks != "" && s.Breaks == assumption
}

// NewCore makes a client core.
type NewCore = cluster.NewCore

// Cluster is the state of a simulation.
type Cluster = cluster.Cluster
