package trace

import (
	"strings"
	"unicode/utf8"
)

// Columns is the width of prose in a terminal.
const Columns = 110

// NoBreak is a space at which [Wrap] does not break. Wrap turns it into an ordinary one.
const NoBreak = "\u00a0"

// Wrap breaks a line between words so that it fits into [Columns], and ends it with a newline. It indents the further
// lines by indent spaces, and never breaks before that column. A word that is too long stays whole. Do not wrap a
// command: it could no longer be copied.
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
