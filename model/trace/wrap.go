package trace

import (
	"strings"
	"unicode/utf8"
)

// Columns is the width at which terminal output is wrapped.
const Columns = 110

// NoBreak is a non-breaking space. [Wrap] replaces it with an ordinary space after wrapping.
const NoBreak = "\u00a0"

// Wrap wraps a line of text to the width [Columns] and appends a newline. The indent argument is the number of spaces
// at the start of each continuation line. Wrap never breaks a line within the indentation or in the middle of a word.
// Do not use it on shell commands, because users need to copy and paste them.
func Wrap(line string, indent int) string {
	var b strings.Builder
	column := 0
	for word := range strings.SplitAfterSeq(line, " ") {
		if column > indent && column+utf8.RuneCountInString(strings.TrimSpace(word)) > Columns {
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column = indent
		}
		b.WriteString(word)
		column += utf8.RuneCountInString(word)
	}
	return wrapCleaner.Replace(b.String()) + "\n"
}

var wrapCleaner = strings.NewReplacer(" \n", "\n", NoBreak, " ")
