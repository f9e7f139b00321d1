package trace

import (
	"bytes"
	"fmt"
	"strings"

	"ticketing/model/rule"
)

// A Failure describes a property violation in one run. Terminal output, reports and HTML pages are generated from it.
//
// Invariant violations set Event, Related and Notes. Failures with no associated event, such as panics, are described
// by Notes alone.
type Failure struct {
	Property string `json:"property"` // ID of the violated property
	At       Time   `json:"at_ns"`    // simulated time at which the failure was detected
	Step     int64  `json:"step"`     // step in which the failure was detected

	// Rules contains every invariant that the failure violates; Property names the most specific one. Rules is set only
	// if the invariant checker detected the failure and attributed it to a client.
	Rules rule.Set `json:"-"`
	// AfterServerFault is true if the server had already broken an assumption when the failure was detected.
	AfterServerFault bool `json:"-"`

	// Event is the event that violates the invariant, or the event that the client failed to react to. In the latter
	// case, the checker may not detect the failure until a later step.
	Event Event `json:"-"`
	// Omission is true if the client failed to act in time. If Event is set, the first note describes the required
	// reaction to it.
	Omission bool `json:"omission,omitempty"`
	// Related is the kind of the earlier event that makes Event a violation. For example, if Event resends an acquire,
	// the earlier event is the original FrameSent. If the client failed to act, the earlier event is the one that
	// required the action.
	Related Kind `json:"-"`
	// RelatedEvent is that earlier event, or nil if only its kind is known. It equals Event if the first note is about
	// nothing else.
	RelatedEvent *Event `json:"-"`
	// Call is a pending call on the failing client, or 0. It is set when the first note is about a call that
	// cannot be identified from Event or the related event.
	Call OpID `json:"-"`
	// Request is the write event for another request mentioned in the notes, or nil. If Event is not set, Request has
	// only the fields that identify the request: Client, and Token or else Owner and Op.
	Request *Event `json:"-"`
	// Differing is set if a rerun diverged from the original run. It holds the first pair of events that differ: one
	// from the original run, then one from the rerun. If either run had already ended, there is only one event.
	Differing []Event `json:"-"`

	// About is set if a check inside the client found the failure, and knows which call it concerns.
	About *Subject `json:"about,omitempty"`

	// Notes holds human-readable explanations, one line each.
	Notes []string `json:"notes,omitempty"`
	// Site distinguishes failures of the same property when there is no Event. For example, it may name the function
	// that panicked. It must not vary with the seed.
	Site string `json:"site,omitempty"`

	// Clients identifies the client at fault. It is empty if the client is unknown.
	Clients []int16 `json:"-"`
	// OutOfMemory is true if a guest crashed because it reached its memory limit.
	OutOfMemory bool `json:"-"`
	// QuotesLog is true if the notes include the tail of the failing client's log.
	QuotesLog bool `json:"-"`
}

// A Subject identifies a call of the client in [Failure.Clients], so that a report can name and mark it.
type Subject struct {
	Op OpID `json:"op,omitempty"` // a call in progress, or 0
	// Token, if not 0, selects the acquire that returned this token. It remains valid after Op has been reused.
	Token  uint64 `json:"token,omitempty"`
	Method string `json:"method,omitempty"` // the call's name in the client's API, such as "Client.Do"; may be empty
}

// Evidence renders the failure as lines of text.
func (f *Failure) Evidence() []string {
	var lines []string
	switch {
	case f.Event.Kind == Nothing:
	case f.Omission: // The event itself is not at fault.
		lines = []string{fmt.Sprintf("a reaction to step %d is missing: %s", f.Event.Step, f.Event.String())}
	default:
		lines = []string{f.Event.String()}
	}
	return append(lines, f.Notes...)
}

// Clone returns a copy of e that remains valid after the simulator reuses its buffers.
func (e *Event) Clone() Event {
	clone := *e
	clone.Word = bytes.Clone(e.Word)
	clone.Data = bytes.Clone(e.Data)
	return clone
}

// Error returns the property and the evidence. It lets a client report its own failure as an error.
func (f *Failure) Error() string { return f.Property + ": " + strings.Join(f.Evidence(), "; ") }
