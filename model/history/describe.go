package history

import (
	"cmp"
	"fmt"

	"ticketing/model"
	"ticketing/model/trace"
)

// Describe returns a sentence describing h.Ops[i]. Names are shortened as in traces, and times are in seconds. If the
// operation was read from a file, the sentence starts with its line number.
func Describe(h *model.History, i int) string {
	op := &h.Ops[i]
	call := fmt.Sprintf("%s calls %v on lock %s", Caller(h, op), op.Kind, trace.Shorten(h.Keys[op.Key]))
	if op.Line > 0 {
		call = location(h, i) + ": " + call
	}

	var details string
	if op.Token != 0 {
		details = ", token " + trace.NumberText(op.Token)
	}
	if op.Attempts > 1 {
		details += fmt.Sprintf(", %d attempts", op.Attempts)
	}
	if op.Lane {
		details += ", for no caller"
	}
	if op.Kind == model.Release {
		// A token is the result of an acquire, but the argument of a release.
		call, details = call+details, ""
	}

	if op.Kind == model.Acquire && op.Outcome == model.Indeterminate && op.Token != 0 {
		return fmt.Sprintf("%s, at %s; it returns indeterminate, and at %s its grant arrives%s",
			call, model.Seconds(op.Call.At), model.Seconds(op.Return.At), details)
	}
	return fmt.Sprintf("%s, at %s; at %s it returns %v%s",
		call, model.Seconds(op.Call.At), model.Seconds(op.Return.At), op.Outcome, details)
}

// Caller returns the display name of op's caller. It uses h.CallerName, falling back to a name like "client 3".
func Caller(h *model.History, op *model.Op) string {
	var name string
	if h.CallerName != nil {
		name = h.CallerName(op)
	}
	return cmp.Or(name, fmt.Sprint("client ", op.Client))
}

// location returns "line N" if h.Ops[i] was read from a file, and "operation i" otherwise.
func location(h *model.History, i int) string {
	if line := h.Ops[i].Line; line > 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("operation %d", i)
}
