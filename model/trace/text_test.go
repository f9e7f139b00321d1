package trace

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

func TestQuote(t *testing.T) {
	for data, want := range map[string]string{
		"a b\"\\\r\x00\x1b\xffé":                  `"a\x20b\"\\\r\x00\x1b\xff\xc3\xa9"`,
		"L" + strings.Repeat("x", 190) + "\xc3\n": `"Lx{×190}\xc3\n"`,
		strings.Repeat("x", 1000):                 `"x{×256}…(1000 bytes total)"`,
	} {
		require.Equal(t, want, Quote([]byte(data)))
	}
}

// No sentence hides the part of a frame that makes it unusual.
func TestSentenceShowsWord(t *testing.T) {
	long := strings.Repeat("ab", 20)
	for want, e := range map[string]Event{
		`"error no_leader\r"`:                  {Frame: wire.OpError, Word: []byte("no_leader\r")},
		`"moved \x20n1:1"`:                     {Frame: wire.OpMoved, Word: []byte(" n1:1")},
		`"busy unknown key b"`:                 {Frame: wire.OpBusy, Word: []byte("b")},
		`"notice ` + long + "%" + long + `"`:   {Frame: wire.OpNotice, Word: []byte(long + "%" + long)},
		`a malformed frame "` + long + `\xff"`: {Word: []byte(long + "\xff")},
		`a wrong digest "abc"`:                 {WrongDigest: true, Word: []byte("abc")},
	} {
		e.Kind, e.Key, e.Owner.Client = ReplyRead, None, None
		require.Contains(t, e.String(), want)
	}

	e := Event{Kind: WriteStarted, Size: 2, Word: []byte("A\x00")}
	require.False(t, e.IsDetail())
	require.Contains(t, e.String(), `the incomplete frame "A\x00"`)
	e = Event{Kind: DialStarted, Node: 1, Word: []byte("n3:1")}
	require.Contains(t, e.String(), "dials node 1 at n3:1")
}

// A sentence must not claim more than the simulator knows.
func TestUncertainEventsSaySo(t *testing.T) {
	e := Event{Kind: ReplyRead, Conn: 1, Buffered: true}
	require.Equal(t, "a malformed frame arrives at client 0 on connection 1", e.String())
	e = Event{Kind: FrameSent, Assumed: true}
	require.Equal(t, "client 0 must assume that a malformed frame was sent", e.String())
}
