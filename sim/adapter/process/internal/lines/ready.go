package lines

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/model/trace"
)

// numberMax is the largest number allowed in a "ready" line. It equals one hour in milliseconds.
const numberMax = 3_600_000

// ParseReady parses a driver's first line: the word "ready" followed by traits in any order. Only wire=0.3 or wire=0.4
// is required.
//
// A trait is a flag (cancel), a count (lane=8) or a duration in milliseconds (shortest-timeout=500). It sets the
// [trace.Traits] field of the same name. In addition, build=WORD identifies the library version. See
// sim/drivers/README.md for the full list.
//
// If the line is malformed, the error quotes it and describes the expected format.
func ParseReady(line string) (trace.Traits, error) {
	words := strings.Fields(line)
	isWire := func(word string) bool { return strings.HasPrefix(word, "wire=") }
	if !slices.ContainsFunc(words, isWire) || words[0] != "ready" {
		err := errors.New(`expected "ready wire=0.3" or "ready wire=0.4" first`)
		return trace.Traits{}, malformed(line, err)
	}

	t := trace.Traits{Sockets: true}
	fields := fieldsOf(&t)
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		field, ok := fields[name]
		if !ok {
			err := fmt.Errorf("%.40q is not one of %v", name, slices.Sorted(maps.Keys(fields)))
			return trace.Traits{}, malformed(line, err)
		}
		if err := set(field, value); err != nil {
			return trace.Traits{}, malformed(line, fmt.Errorf("%s: %w", name, err))
		}
	}
	t.Slack = cmp.Or(t.Slack, trace.DefaultSlack)
	return t, nil
}

// fieldsOf maps the names in a "ready" line to pointers into t.
func fieldsOf(t *trace.Traits) map[string]any {
	return map[string]any{
		"wire":             &t.Wire,
		"regrant":          &t.Regrant,
		"cancel":           &t.Cancel,
		"repeated-release": &t.RepeatedRelease,
		"shortest-timeout": &t.ShortestTimeout,
		"longest-timeout":  &t.LongestTimeout,
		"slack":            &t.Slack,
		"capacity":         &t.Capacity,
		"lane":             &t.Lane,
		"slow-leader":      &t.SlowLeader,
		"cancel-grace":     &t.CancelGrace,
		"build":            nil, // affects only the build hash, which covers the whole line
	}
}

func set(field any, value string) (err error) {
	switch field := field.(type) {
	case *trace.Wire:
		*field, err = parseWire(value)
	case *bool:
		if value != "" {
			return errors.New("takes no value")
		}
		*field = true
	case *int:
		*field, err = parseNumber(value)
	case *time.Duration:
		var millis int
		millis, err = parseNumber(value)
		*field = time.Duration(millis) * time.Millisecond
	}
	return err
}

func parseWire(value string) (trace.Wire, error) {
	if w, ok := named([]trace.Wire{trace.Wire03, trace.Wire04}, value); ok {
		return w, nil
	}
	return 0, errors.New("must be 0.3 or 0.4")
}

func parseNumber(value string) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 || n > numberMax {
		return 0, fmt.Errorf("needs a whole number from 0 to %d", numberMax)
	}
	return n, nil
}
