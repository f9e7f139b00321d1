package display

import (
	"fmt"
	"strconv"
	"strings"
)

// FormatNumber formats n with thousands separators, as in "10,000". spec.ParseNumber reads it back.
func FormatNumber[N int | int64 | uint64](n N) string {
	s := strconv.FormatUint(uint64(n), 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Plural formats a count with a regular noun, as in "1 seed" and "2,000 lease expiries". n must not be negative.
func Plural[N int | int64 | uint64](n N, noun string) string {
	text := FormatNumber(n) + " " + noun
	switch {
	case n == 1:
		return text
	case strings.HasSuffix(text, "y") && !strings.HasSuffix(text, "ey"):
		return strings.TrimSuffix(text, "y") + "ies"
	case strings.HasSuffix(text, "sh"):
		return text + "es"
	}
	return text + "s"
}

// List joins the first items with commas, up to the given limit, and counts the rest.
func List[T any](items []T, limit int) string {
	var names []string
	for _, item := range items[:min(len(items), limit)] {
		names = append(names, fmt.Sprint(item))
	}
	list := strings.Join(names, ", ")
	if more := len(items) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}
