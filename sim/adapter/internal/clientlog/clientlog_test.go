package clientlog

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// numbered returns n lines, such as "word 0" and "word 1".
func numbered(word string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintln(&b, word, i)
	}
	return b.String()
}

func TestTake(t *testing.T) {
	var l Log
	require.Empty(t, l.Take())
	require.Empty(t, l.Summary())

	l.Add("one\r\n\n  two")
	l.Add("three\n")
	require.Equal(t, []string{"one", "  two", "three"}, l.Take())
	require.Empty(t, l.Take())

	l.Add(numbered("line", 1000))
	taken := l.Take()
	require.Len(t, taken, 101)
	require.Equal(t, []string{"line 49", "[lines omitted: 900]", "line 950"}, taken[49:52])
}

func TestBounded(t *testing.T) {
	var l Log
	for range 100 {
		l.Add(numbered("panic: line", 100))
	}
	taken := l.Take()
	require.Len(t, taken, keptMax+1)
	require.Equal(t, "[lines omitted: 9600]", taken[0])
}

func TestSummaryHasBothEndsOfAReport(t *testing.T) {
	for _, headline := range []string{
		"==7==ERROR: AddressSanitizer: heap-buffer-overflow on address 0x602000000019",
		"a.c:3:5: runtime error: signed integer overflow",
		"Traceback (most recent call last):",
		"thread 'main' (7) panicked at src/lib.rs:3:5:",
		"fatal error: concurrent map writes",
	} {
		var l Log
		l.Add("Traceback (most recent call last):\n" + numbered("old", 500))
		l.Add(numbered("chatter", 5000) + headline + "\n" + numbered("frame", 5000))
		require.Contains(t, l.Take(), headline)
		l.Add("shutting down\n")

		summary := l.Summary()
		require.Equal(t, []string{"chatter 4999", headline, "frame 0"}, summary[3:6])
		require.Equal(t, []string{"frame 4999", "shutting down"}, summary[len(summary)-2:])
		require.Len(t, summary, contextSpan+headSpan+1+tailSpan)
	}
}

func TestSummaryFindsTheLineBeforeAStack(t *testing.T) {
	for _, prefix := range framePrefixes {
		var l Log
		l.Add(numbered("chatter", 500) + "TypeError: x is null\n" + numbered(prefix, 500))
		require.Equal(t, "TypeError: x is null", l.Summary()[contextSpan])
	}
}

func TestSummaryWithoutHeadlineStartsWithTheStep(t *testing.T) {
	var l Log
	l.Add(numbered("chatter", 100))
	l.Add(numbered("report", 100))
	l.Add("")
	summary := l.Summary()
	require.Equal(t, "report 0", summary[contextSpan])
	require.Equal(t, "report 99", summary[len(summary)-1])
}

func TestPrintable(t *testing.T) {
	require.Equal(t, "red  [2J a b \ufffd", Printable("\x1b[1;31mred\x1b[0m \x1b[2J\ra\u202eb\x00\xff"))
	require.Equal(t, strings.Repeat("é", runesMax)+"…", Printable(strings.Repeat("é", runesMax+1)))
}
