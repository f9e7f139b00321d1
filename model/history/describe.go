package history

import (
	"cmp"
	"fmt"

	"ticketing/model"
	"ticketing/model/trace"
)

// Describe returns a sentence about h.Ops[i], with the short names of a trace and with times in seconds. If the
// operation was read from a file, the sentence starts with its line.
func Describe(h *model.History, i int) string {
	op := &h.Ops[i]
	words := WordsOf(h, op)
	call := fmt.Sprintf("%s calls %s of lock %s", words.Caller, words.Kind, trace.Shorten(h.Keys[op.Key]))
	if op.Line > 0 {
		call = Location(h, i) + ": " + call
	}

	var details string
	switch token := tokenValue(h, op).(type) {
	case uint64:
		details = ", token " + trace.NumberText(token)
	case string:
		if words.Outcome == "" {
			details = ", token " + trace.Shorten(token)
		}
	}
	if op.Tries > 1 {
		details += fmt.Sprintf(", %d tries", op.Tries)
	}
	if op.Lane {
		details += ", for no caller"
	}
	if op.Kind != model.Acquire {
		call, details = call+details, ""
	}

	call += ", at " + model.Seconds(op.Call.At)
	if op.Return == model.Never {
		return call + "; it never returns"
	}
	return fmt.Sprintf("%s; at %s it returns %s%s",
		call, model.Seconds(op.Return.At), cmp.Or(words.Outcome, op.Outcome.String()), details)
}

// WordsOf returns the words that h.Source has for op, if any. Their Caller and Kind are never empty.
func WordsOf(h *model.History, op *model.Op) (words model.Words) {
	if h.Source != nil {
		words = h.Source.Words(op)
	}
	words.Caller = cmp.Or(words.Caller, fmt.Sprint("client ", op.Client))
	words.Kind = cmp.Or(words.Kind, op.Kind.String())
	return words
}

// Location returns "line N" if h.Ops[i] was read from a file, and "operation i" otherwise.
func Location(h *model.History, i int) string {
	if line := h.Ops[i].Line; line > 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("operation %d", i)
}
