package history

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// parseJSON parses a line of the JSON format.
func (r *record) parseJSON(text string) error {
	if !utf8.ValidString(text) { // package json would replace the bytes, and so merge different keys
		return errors.New("not valid UTF-8")
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &fields); err != nil {
		return err
	}

	// Set the version first: a wrong version explains any unknown field.
	for _, name := range append([]string{"ticketing-history"}, slices.Sorted(maps.Keys(fields))...) {
		value := string(fields[name])
		switch {
		case value == "":
			continue
		case value == "null":
			value = absent
		case value[0] == '"':
			_ = json.Unmarshal(fields[name], &value) // cannot fail: the whole line is valid JSON
		}
		if err := r.set(name, value); err != nil {
			return err
		}
	}
	return nil
}

// parseCompactJSON is the fast path for lines without spaces or escapes, which most recorders write. It is ten times
// faster than parseJSON. It returns false for any other line, and leaves error reporting to parseJSON.
func (r *record) parseCompactJSON(text string) bool {
	for rest := text[1:]; ; {
		name, value, ok := strings.Cut(rest, `":`)
		if !ok || value == "" || name == "" || name[0] != '"' {
			return false
		}

		end := 0    // length of the value, including quotes
		quotes := 0 // 1 if the value is a string
		switch first := value[0]; {
		case first == '"':
			end, quotes = strings.IndexByte(value[1:], '"')+2, 1
		case first == '[':
			end = strings.IndexByte(value, ']') + 1
		case first == '-' || first >= '0' && first <= '9':
			end = strings.IndexAny(value, ",}")
		}
		if end <= quotes || end >= len(value) || quotes > 0 && strings.IndexByte(value[:end], '\\') >= 0 {
			return false
		}

		if r.set(name[1:], value[quotes:end-quotes]) != nil {
			return false
		}
		if value[end] != ',' {
			return value[end:] == "}"
		}
		rest = value[end+1:]
	}
}
