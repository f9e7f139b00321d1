package worker

import (
	"bytes"
	"encoding/gob"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Messages survive whatever is printed between them, and all that is printed arrives before the next message.
func TestPrintsAndMessagesShareThePipe(t *testing.T) {
	texts := []string{
		"", "a line\n", "no newline", "\n\n", "\x00\xff\n",
		strings.Repeat("x", textBytesMax+lineBytesMax-1), // The message after it lies where the line is split.
		strings.Repeat("y", 5*crashReportMax),
		strings.Repeat("many lines\n", crashReportMax),
	}
	long := strings.Repeat("z", 3*lineBytesMax)

	var pipe bytes.Buffer
	s := newSender(&pipe)
	for _, text := range texts {
		pipe.WriteString(text)
		s.send(message{Reply: &reply{Err: long}})
	}
	pipe.WriteString("last words" + endLine + "a process that the client has started goes on\n")

	r := newReceiver(&pipe)
	var printed strings.Builder
	r.print = func(line string) { printed.WriteString(line) }
	messages := gob.NewDecoder(r)
	for _, text := range texts {
		var m message
		require.NoError(t, messages.Decode(&m))
		require.Equal(t, long, m.Reply.Err)
		require.Equal(t, strings.ReplaceAll(text, "\n", ""), printed.String())
		printed.Reset()
	}
	require.ErrorIs(t, messages.Decode(new(message)), io.EOF)
	require.Equal(t, "last words", string(r.held))
}
