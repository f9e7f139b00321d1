package trace

import (
	"bytes"
	"fmt"
	"strings"
)

// A Failure is the violation of a property in one run. Terminal output, reports and pages are all rendered from it.
//
// A violated invariant sets Event, Related and Notes. A divergence from the reference model sets Event and either Got
// and Want, or State. Failures that no event shows, such as a panic, have only Notes.
type Failure struct {
	Property string `json:"property"`       // ID of the violated property
	Rule     string `json:"rule,omitempty"` // ID of the broken protocol rule, if the check knows it
	At       Time   `json:"at_ns"`          // simulated time at which the failure was detected
	Step     int64  `json:"step"`           // step in which the failure was detected

	// Event is the event that violates the invariant, or the input on which the client diverges. If the client
	// failed to react, it is the event that required the reaction, and may be older than Step.
	Event Event `json:"-"`
	// Omission says that the client failed to react to Event. The first note says what it had to do.
	Omission bool `json:"-"`
	// Related is the kind of the earlier event that Event contradicts. If the violation is that something never
	// happened, it is the kind of the event that required it.
	Related Kind `json:"-"`
	// RelatedStep is the step of that event, or 0 if only its kind is known.
	RelatedStep int64 `json:"-"`

	Got   []Event    `json:"-"` // effects that only the client produced
	Want  []Event    `json:"-"` // effects that only the reference model produced
	State *StateDiff `json:"-"` // set if the effects are equal and the states differ

	// Notes explain the failure to people, one line each.
	Notes []string `json:"notes,omitempty"`
	// Site tells apart failures of one property that have neither a rule nor an event, for example the name of a
	// function that panicked. It contains nothing that varies with the seed.
	Site string `json:"site,omitempty"`
}

// A StateDiff is a state variable whose value differs between the client and the reference model.
type StateDiff struct {
	Variable string // for example "the leader hint"
	Got      string // the client's value, for example "empty"
	Want     string // the reference model's value, for example "node 2"
	Headline string // what the difference means for the client's behavior, in one sentence
}

// The labels of the two sides of a divergence.
const (
	GotLabel       = "the client does"
	WantLabel      = "the reference model does"
	GotStateLabel  = "in the client"
	WantStateLabel = "in the reference model"
)

// Sentences returns the client's and the reference model's value as a sentence each.
func (d *StateDiff) Sentences() (got, want string) {
	return d.Variable + " is " + d.Got, d.Variable + " is " + d.Want
}

// EffectsDiffer reports whether f is a divergence in which the client and the reference model have different effects.
func (f *Failure) EffectsDiffer() bool { return len(f.Got)+len(f.Want) > 0 }

// Evidence renders the failure as lines of text.
func (f *Failure) Evidence() []string {
	var lines []string
	switch {
	case f.EffectsDiffer():
		lines = []string{
			"when " + f.Event.String(),
			GotLabel + ": " + EffectsText(f.Got),
			WantLabel + ": " + EffectsText(f.Want),
		}
	case f.State != nil:
		got, want := f.State.Sentences()
		lines = []string{
			"after " + f.Event.String(),
			GotStateLabel + ": " + got,
			WantStateLabel + ": " + want,
		}
	case f.Event.Kind != Nothing:
		lines = []string{f.Event.String()}
	}
	return append(lines, f.Notes...)
}

// EffectsText renders one side of a divergence as a single line. It spells out at most four effects.
func EffectsText(effects []Event) string {
	const maxShown = 4
	if len(effects) == 0 {
		return "nothing more"
	}

	var parts []string
	for i, e := range effects {
		if i == maxShown {
			parts = append(parts, fmt.Sprintf("and %d more", len(effects)-i))
			break
		}
		text := e.String()
		if e.Kind == ConnClosed && len(e.Word) > 0 {
			text += ", because the reply names " + Shorten(string(e.Word)) + ", which is not configured"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

// Clone returns a copy of e that stays valid after the simulator has reused its buffers.
func (e *Event) Clone() Event {
	clone := *e
	clone.Word = bytes.Clone(e.Word)
	clone.Data = bytes.Clone(e.Data)
	return clone
}

// Error returns the property and the evidence. It lets a client report its own failure as an error.
func (f *Failure) Error() string { return f.Property + ": " + strings.Join(f.Evidence(), "; ") }
