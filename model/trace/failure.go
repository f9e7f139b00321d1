package trace

import (
	"bytes"
	"strings"

	"ticketing/model/rule"
)

// A Failure is the violation of a property in one run. Terminal output, reports and pages are all rendered from it.
//
// A violated invariant sets Event, Related and Notes. Failures that no event shows, such as a panic, have only Notes.
type Failure struct {
	Property string `json:"property"` // ID of the violated property
	At       Time   `json:"at_ns"`    // simulated time at which the failure was detected
	Step     int64  `json:"step"`     // step in which the failure was detected

	// Rules contains every invariant that the failure violates, of which Property is the most specific. It is empty
	// unless the invariant checker reported the failure against a client.
	Rules rule.Set `json:"-"`
	// AfterServerFault is true if the server had already broken an assumption when the failure was detected.
	AfterServerFault bool `json:"-"`

	// Event is the event that violates the invariant. If the client failed to react, it is the event that required the
	// reaction, and may be older than Step.
	Event Event `json:"-"`
	// Omission says that the client failed to react to Event. The first note says what it had to do.
	Omission bool `json:"-"`
	// Related is the kind of the earlier event that Event contradicts. If the violation is that something never
	// happened, it is the kind of the event that required it.
	Related Kind `json:"-"`
	// RelatedStep is the step of that event, or 0 if only its kind is known.
	RelatedStep int64 `json:"-"`
	// Call is an open call of the same client that the notes name and that neither event belongs to, or 0.
	Call OpID `json:"-"`
	// Request is the write of a further request that the notes name, or nil.
	Request *Event `json:"-"`
	// Differing has the events at which a run and its repetition first differ, in that order, if the notes report such
	// a difference. A run that has ended by then has none.
	Differing []Event `json:"-"`

	// Notes explain the failure to people, one line each.
	Notes []string `json:"notes,omitempty"`
	// Site tells apart failures of one property that have no event, for example the name of a function that panicked.
	// It contains nothing that varies with the seed.
	Site string `json:"site,omitempty"`

	// Clients has the client that is at fault, or is empty if that is not known.
	Clients []int16 `json:"-"`
	// QuotesLog says that the notes have the end of that client's log.
	QuotesLog bool `json:"-"`
}

// Evidence renders the failure as lines of text.
func (f *Failure) Evidence() []string {
	var lines []string
	if f.Event.Kind != Nothing {
		lines = []string{f.Event.String()}
	}
	return append(lines, f.Notes...)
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
