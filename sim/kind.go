package sim

import (
	"regexp"
	"strings"
	"unicode"
)

// details are the parts of a fact that differ from world to world: bytes in quotes, names of locks, and words with a
// digit, also if their middle is left out.
var details = regexp.MustCompile(`"[^"]*"|\b(lock )[^ ,]+|` +
	`\b[a-z]*[0-9](?:[0-9a-z.:@…-]*[0-9a-z])?`)

// Symptom is the first fact without its details, as one line of plain text. Worlds with the same bug usually have it in
// common. It is empty if nothing is violated.
func (r *Result) Symptom() string {
	if r.Verdict == Unknown || len(r.Evidence) == 0 {
		return ""
	}
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) { // a panic of the client can say anything
			return ' '
		}
		return r
	}, details.ReplaceAllString(r.Evidence[0], "${1}_"))
}

// Signature is what failures of one kind have in common: the verdict, the property and the fact.
func (r *Result) Signature() string {
	kind := r.Verdict.String() + " " + r.Property
	if fact := r.Symptom(); fact != "" {
		kind += ": " + fact
	}
	return kind
}
