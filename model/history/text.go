package history

import (
	"fmt"
	"strings"
)

// textForms is the grammar of the text format. It maps the first word of a line to the fields that follow it.
// "=word" is a literal word, and the line may end at "?". The header may continue with optional settings.
var textForms = map[string][]string{
	"ticketing-history": {"ticketing-history", "=drift", "drift_ppm", "=uncertainty", "uncertainty_nanos", "=lane",
		"lane_recorded"},
	"key":     {"key"},
	"taint":   {"key", "taint"},
	"acquire": {"client", "key", "call", "return", "=wait", "wait", "outcome", "?", "token", "=lease", "lease"},
	"release": {"client", "key", "call", "return", "=token", "token", "=tries", "tries", "outcome"},
	"renew":   {"client", "key", "call", "return", "=token", "token", "=lease", "lease", "outcome"},
}

// parseText parses a line of the text format.
func (r *record) parseText(text string) error {
	first, rest, _ := strings.Cut(text, " ")
	form := textForms[first]
	if form == nil || form[0] == "client" { // the line is an operation, or has an unknown first word
		if err := r.set("op", first); err != nil {
			return err
		}
	}

	for _, name := range form {
		if name == "?" && rest == "" {
			return nil
		}
		if name == "?" {
			continue
		}

		word, after, _ := strings.Cut(rest, " ")
		if name == "outcome" && word == "lane" {
			r.op.Lane = true
			word, after, _ = strings.Cut(after, " ")
		}
		rest = after

		if word == "" {
			return fmt.Errorf("the line ends before %q", strings.TrimPrefix(name, "="))
		}
		if name[0] != '=' {
			if err := r.set(name, word); err != nil {
				return err
			}
		} else if word != name[1:] {
			return fmt.Errorf("%.40q, want %q", word, name[1:])
		}
	}
	for first == "ticketing-history" && rest != "" {
		name, after, _ := strings.Cut(rest, " ")
		value, after, _ := strings.Cut(after, " ")
		if value == "" || name != "tokens" && name != "timeouts" {
			break
		}
		if err := r.set(name, value); err != nil {
			return err
		}
		rest = after
	}
	if rest != "" {
		return fmt.Errorf("%.40q, want the end of the line", rest)
	}
	return nil
}
