// Package display prepares text for a terminal or a CI log: it formats counts, wraps lines, quotes commands, and
// disarms control sequences.
package display

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Columns is the width at which output is wrapped. It fits a standard terminal, which would break longer lines in the
// middle of a word.
const Columns = 80

// NoBreak is a non-breaking space. [Wrap] replaces it with an ordinary space after wrapping.
const NoBreak = "\u00a0"

// Wrap wraps a line of text to the width [Columns] and appends a newline. The indent argument is the number of spaces
// at the start of each continuation line. Wrap never breaks a line within the indentation, within a word, between a
// time and its unit, or within a name such as "caller 2". Do not use it on shell commands, because users need to copy
// and paste them.
func Wrap(line string, indent int) string {
	var b strings.Builder
	column := 0
	for _, pair := range unbreakable {
		line = pair.ReplaceAllString(line, "$1"+NoBreak+"$2")
	}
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

// unbreakable matches the pairs of words that Wrap keeps on one line.
var unbreakable = []*regexp.Regexp{
	regexp.MustCompile(`(\d) (m?s)\b`),
	regexp.MustCompile(`\b(caller|client|connection|node|owner|token|step) (\d)`),
}

var wrapCleaner = strings.NewReplacer(" \n", "\n", NoBreak, " ")
