package trace

import (
	"strings"
)

// IDSeparator separates the parts of a [Failure.ID].
const IDSeparator = ":"

// ID returns a stable identifier for this kind of failure. The ID does not depend on the seed or on the wording of the
// notes. It consists of colon-separated parts, ordered from general to specific.
//
// For an invariant, the parts are the rule, the kind of f.Event (including its frame type or outcome), and f.Related:
//
//	no-resend:frame-written.acquire:frame-sent
//
// For any other property, they are the property and f.Site, if set:
//
//	hang:endless-loop
func (f *Failure) ID() string { return JoinID(f.Property, f.Symptom()) }

// Symptom returns the parts of [Failure.ID] that follow the property. It may be empty.
func (f *Failure) Symptom() string {
	if f.Related == Nothing {
		return Slug(f.Site)
	}
	return JoinID(f.Event.class(), f.Related.String())
}

// Repeats reports whether f has the same ID as an earlier failure and violates no additional invariants.
func (f *Failure) Repeats(earlier *Failure) bool {
	if f.Property != earlier.Property || f.Related != earlier.Related || f.Rules&^earlier.Rules != 0 {
		return false
	}
	// A client's failure to react is reported again on every step, so avoid the cost of building IDs where possible.
	a, b := &f.Event, &earlier.Event
	identical := f.Site == earlier.Site && a.Kind == b.Kind && a.Frame == b.Frame && a.Outcome == b.Outcome
	return identical || f.Symptom() == earlier.Symptom()
}

// JoinID returns head and tail with an [IDSeparator] between them, or just head if tail is empty.
func JoinID(head, tail string) string { return strings.TrimSuffix(head+IDSeparator+tail, IDSeparator) }

// class returns the kind of e, with its frame or outcome if it has one.
func (e *Event) class() string {
	switch e.Kind {
	case OutcomeReached:
		return e.Kind.String() + "." + Slug(e.Outcome.String())
	case FrameWritten, FrameSent, ReplyRead:
		return e.Kind.String() + "." + Slug(e.Frame.String())
	}
	return e.Kind.String()
}

// Slug lowercases text and joins its runs of ASCII letters and digits with hyphens.
func Slug(text string) string {
	other := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return strings.Join(strings.FieldsFunc(strings.ToLower(text), other), "-")
}
