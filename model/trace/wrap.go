package trace

import (
	"strings"
	"unicode/utf8"
)

// Columns is the width at which terminal output is wrapped.
const Columns = 110

// NoBreak is a non-breaking space. [Wrap] replaces it with an ordinary space after wrapping.
const NoBreak = "\u00a0"

// Wrap word-wraps line to [Columns] and appends a newline. Continuation lines are indented by indent spaces, and no
// line is broken before that column. Long words are never split. Do not wrap shell commands, because users need to copy
// and paste them.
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
