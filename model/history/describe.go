package history

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"ticketing/model"
)

// Describe returns a sentence describing h.Ops[i]. If the operation was read from a file, the sentence starts with its
// line number. The stamps in compared are those that the reader will compare it with; see [model.Stamp.Among].
func Describe(h *model.History, i int, compared ...model.Stamp) string {
	op := &h.Ops[i]
	call := fmt.Sprintf("%s calls %v on lock %s", Caller(h, op), op.Kind, KeyText(h.Keys[op.Key]))
	if op.Line > 0 {
		call = location(h, i) + ": " + call
	}

	var details string
	if op.Token != 0 {
		details = fmt.Sprint(", token ", op.Token)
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

	called, returned := op.Call.Among(compared), op.Return.Among(compared)
	if op.Kind == model.Acquire && op.Outcome == model.Indeterminate && op.Token != 0 {
		return fmt.Sprintf("%s, at %s; it returns indeterminate, and at %s its grant arrives%s",
			call, called, returned, details)
	}
	return fmt.Sprintf("%s, at %s; at %s it returns %v%s", call, called, returned, op.Outcome, details)
}

// KeyText returns a key as it is, unless a reader could not see all of it. A key with an invisible character, or with
// an accent in a form that Unicode's NFC would change, is quoted in ASCII as in Go. So is one that begins with a quote.
func KeyText(key string) string {
	if strings.HasPrefix(key, `"`) || strings.ContainsFunc(key, isInvisible) || !norm.NFC.IsNormalString(key) {
		return strconv.QuoteToASCII(key)
	}
	return key
}

func isInvisible(r rune) bool {
	return !unicode.IsPrint(r) || unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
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
