package trace

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Widths at which output is wrapped.
const (
	// Columns is the width for traces and tables, in which most entries should fit on one line.
	Columns = 110
	// NarrowColumns is the width for summaries and descriptions. It fits a standard terminal, which would break longer
	// lines in the middle of a word.
	NarrowColumns = 80
)

// NoBreak is a non-breaking space. [Wrap] replaces it with an ordinary space after wrapping.
const NoBreak = "\u00a0"

// Wrap wraps a line of text to the width [Columns] and appends a newline. The indent argument is the number of spaces
// at the start of each continuation line. Wrap never breaks a line within the indentation, within a word, or between a
// time and its unit. Do not use it on shell commands, because users need to copy and paste them.
func Wrap(line string, indent int) string { return wrap(Columns, line, indent) }

// WrapNarrow is like [Wrap], but wraps to the width [NarrowColumns].
func WrapNarrow(line string, indent int) string { return wrap(NarrowColumns, line, indent) }

func wrap(columns int, line string, indent int) string {
	var b strings.Builder
	column := 0
	for word := range strings.SplitAfterSeq(timeUnit.ReplaceAllString(line, "$1"+NoBreak+"$2"), " ") {
		if column > indent && column+utf8.RuneCountInString(strings.TrimSpace(word)) > columns {
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column = indent
		}
		b.WriteString(word)
		column += utf8.RuneCountInString(word)
	}
	return wrapCleaner.Replace(b.String()) + "\n"
}

var timeUnit = regexp.MustCompile(`(\d) (m?s)\b`)

var wrapCleaner = strings.NewReplacer(" \n", "\n", NoBreak, " ")
