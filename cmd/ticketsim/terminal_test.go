package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"ticketing/sim/tool/report"

	"github.com/stretchr/testify/require"
)

// In a terminal's foreground, any output erases the status line. Elsewhere there are no escape codes.
func TestStatusLine(t *testing.T) {
	var screen strings.Builder
	inBackground := false
	term := &terminal{stderr: &screen, width: func() int { return 10 }}
	term.inBackground = func() bool { return inBackground }
	stdout := &results{terminal: term, stdout: &screen}
	write := func() {
		term.status("one")
		term.status("two, which is too long")
		fmt.Fprintln(stdout, "result")
		fmt.Fprintln(term, "error")
	}
	write()
	require.Equal(t, "\rone\x1b[K\rtwo,\x1b[K\r\x1b[Kresult\nerror\n", screen.String())

	term.status("before Ctrl-Z and bg")
	screen.Reset()
	inBackground = true
	write()
	require.Equal(t, "result\nerror\n", screen.String())

	screen.Reset()
	term.width = nil
	write()
	require.Equal(t, "one\ntwo, which is too long\nresult\nerror\n", screen.String())
}

func TestProgressText(t *testing.T) {
	for _, c := range []struct {
		work        work
		done, total uint64
		want        string
	}{
		{work{unit: "seeds"}, 5000, 20_000, "5,000 seeds, 500/s, 2 found, about 30s left"},
		{work{unit: "seeds"}, 5000, 1<<64 - 1, "5,000 seeds, 500/s, 2 found"},
		{work{unit: "seeds", limit: time.Minute}, 5000, 1<<64 - 1, "5,000 seeds, 500/s, 2 found, at most 50s left"},
		{work{unit: "seeds", limit: time.Minute}, 5000, 20_000, "5,000 seeds, 500/s, 2 found, about 30s left"},
		{work{unit: "states", atMost: true}, 10, 20, "10 states, 1.0/s, 2 found, at most 10s left"},
		{work{unit: "bytes"}, 0, 0, "0 bytes, 0/s, 2 found"},
		{work{activity: "waiting"}, 0, 0, "waiting, 2 found"},
	} {
		p := progress{work: c.work}
		p.update(c.done, c.total, "2 found")
		require.Equal(t, "10s: "+c.want, p.text(10*time.Second))
	}
}

func TestOnlyATerminalWrapsMessages(t *testing.T) {
	said := func(message string, width func() int) string {
		var screen strings.Builder
		(&terminal{stderr: &screen, width: width}).say(message)
		return screen.String()
	}
	long, width := strings.Repeat("word ", 20)+"end", func() int { return 80 }
	require.Equal(t, 2, strings.Count(said(long, width), "\n"))
	require.Equal(t, long+"\n", said(long, nil))
	require.Equal(t, 1, strings.Count(said(report.Command(long), width), "\n"))
}

// The buffer in front of stdout may end anywhere.
func TestResultsAreInertHoweverTheyAreSplit(t *testing.T) {
	var screen strings.Builder
	stdout := &results{terminal: &terminal{stderr: io.Discard}, stdout: &screen}
	for _, b := range []byte("é\u009b\n::a::\n") {
		_, err := stdout.Write([]byte{b})
		require.NoError(t, err)
	}
	require.Equal(t, "é\\u009b\n\\u003a:a::\n", screen.String())
}
