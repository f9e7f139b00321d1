package display

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Inert returns text that a terminal or a CI runner can only display. Keys and panic messages may hold anything, so all
// output that can quote them passes through it. The text must start at the start of a line.
//
// Inert escapes control characters other than newline and tab, and one character of each workflow command: a line that
// starts with "::", and "##[" or "##vso[" anywhere. The escapes have the form \u001b, so JSON keeps its meaning.
func Inert(text string) string {
	var b strings.Builder
	copied, isIndent := 0, true
	for i, r := range text {
		size := utf8.RuneLen(r)
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], string(r)) {
			r, size = rune(text[i]), 1 // A terminal may take a stray byte for the character with its number.
		}

		var isActive bool
		switch r {
		case '\n', '\t':
		case ':':
			isActive = isIndent && strings.HasPrefix(text[i:], "::")
		case '[':
			isActive = strings.HasSuffix(text[:i], "##") || strings.HasSuffix(text[:i], "##vso")
		default:
			isActive = unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
		}
		isIndent = r == '\n' || isIndent && unicode.IsSpace(r)

		if isActive {
			fmt.Fprintf(&b, `%s\u%04x`, text[copied:i], r)
			copied = i + size
		}
	}
	return b.String() + text[copied:]
}
