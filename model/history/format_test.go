package history_test

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/model/history"
)

const header = "ticketing-history 1 drift 0 lane recorded\n"

// exampleFile returns a history file that has every form of line.
func exampleFile(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/history.text")
	require.NoError(t, err)
	return file
}

// example returns the history of exampleFile, without line numbers.
func example(t testing.TB) *model.History { return read(t, exampleFile(t)) }

func read(t testing.TB, file []byte) *model.History {
	h, err := history.Read(iotest.OneByteReader(bytes.NewReader(file)))
	require.NoError(t, err)
	for i := range h.Ops {
		require.Positive(t, h.Ops[i].Line)
		h.Ops[i].Line = 0
	}
	return h
}

func TestReadAndWrite(t *testing.T) {
	h := example(t)
	require.Equal(t, model.Header{DriftPPM: 200, LaneRecorded: true}, h.Header)
	require.Equal(t, model.Op{
		Kind: model.Release, Outcome: model.NotFound, Attempts: 255, Lane: true, Client: 2, Key: 2,
		Token: math.MaxUint64, Call: model.Stamp{Seq: 7, At: 200}, Return: model.Stamp{Seq: 8, At: 300},
	}, h.Ops[3])

	var written bytes.Buffer
	require.NoError(t, history.WriteText(&written, h))
	require.Equal(t, string(exampleFile(t)), written.String())
}

func TestHeaders(t *testing.T) {
	for words, want := range map[string]model.Header{
		"drift 0 lane recorded":                    {LaneRecorded: true},
		"drift 7 lane unrecorded":                  {DriftPPM: 7},
		"drift 0 lane unrecorded timeouts checked": {CheckTimeouts: true},
	} {
		file := "ticketing-history 1 " + words + "\n"
		h := read(t, []byte(file))
		require.Equal(t, want, h.Header)

		var written strings.Builder
		require.NoError(t, history.WriteText(&written, h))
		require.Equal(t, file, written.String())
	}
}

// Every key of the wire protocol survives writing and reading.
func TestKeysOutsideASCII(t *testing.T) {
	for _, key := range []string{"clé/鍵/🔑", "\x00", "\ta\t", "\x1b\x7f", "\u0085\u00a0\u2028", "\uFFFD", `":\`, "-"} {
		h := example(t)
		h.Keys[2] = key
		require.NoError(t, new(history.Validator).Validate(h))
		var file bytes.Buffer
		require.NoError(t, history.WriteText(&file, h))
		require.Equal(t, h, read(t, file.Bytes()), "%q", key)
	}
}

// A file can be cut only at the end of a line without an error.
func TestTruncatedFile(t *testing.T) {
	file := exampleFile(t)
	for n := range file {
		_, err := history.Read(bytes.NewReader(file[:n]))
		require.Equal(t, n > 0 && file[n-1] == '\n', err == nil, "cut after %d bytes", n)
	}
}

func TestIOErrors(t *testing.T) {
	failed := errors.New("disk full")
	_, err := history.Read(io.MultiReader(bytes.NewReader(exampleFile(t)), iotest.ErrReader(failed)))
	require.ErrorIs(t, err, failed)
	require.ErrorIs(t, history.WriteText(failingWriter{failed}, example(t)), failed)
}

func TestDescribe(t *testing.T) {
	for line, want := range map[string]string{
		"acquire c1 k 1@100 2@2000 wait 0 busy": "acquire on lock k, at 0.000000100 s; at 0.000002 s it returns busy",
		"acquire c1 the-ledger-of-the-head-office 1@-1500000000 2@0 wait 0 granted 9007199254740991 lease 1500": "" +
			"acquire on lock the-ledger-of-the-head-office, at -1.500000 s; " +
			"at 0.000000 s it returns granted, token 9007199254740991",
		"release c1 k 1@1000000001 2@2000000000 token 7 tries 2 lane not-found": "release on lock k, token 7, " +
			"2 attempts, for no caller, at 1.000000001 s; at 2.000000 s it returns not-found",
	} {
		h, err := history.Read(strings.NewReader(header + line + "\n"))
		require.NoError(t, err)
		require.Equal(t, "line 2: client 1 calls "+want, history.Describe(h, 0))
	}
}

type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 0, f.err }

func TestReadErrors(t *testing.T) {
	const text = header + "acquire c1 k 1@0 2@0 wait 0 "
	for _, c := range []struct{ in, want string }{
		{"", "line 1: empty file"},
		{"# only a comment\n", "line 1: empty file"},
		{"ELF nonsense\n", `line 1: not a ticketing history header: "ELF nonsense"`},
		{"key k\n", "line 1: not a ticketing history header"},
		{"{}\n", "line 1: not a ticketing history header"},
		{"ticketing-history 2 new fields\n", "line 1: format version 2, want 1"},
		{"ticketing-history 1 drift 1000001 lane recorded\n", "line 1: drift of 1000001 ppm"},
		{strings.Replace(header, "recorded", "maybe", 1), `line 1: "maybe", want "recorded"`},
		{header + "\n# comment\n" + header, "line 4: duplicate header"},
		{text + "bu", "line 2: the file ends without a newline"},
		{text + "gone\n", `line 2: "outcome" is "gone", want an outcome`},
		{text + "busy\x00\n", `line 2: "outcome" is "busy\x00"`},
		{header + "acquire c1 k 1@0\n", `line 2: "return" is missing`},
		{header + "acquire c1 k [ 2@0 wait 0 busy\n", `line 2: "call" is "["`},
		{text + "granted 18446744073709551616 lease 3\n", `line 2: "token" is "18446744073709551616", want a number`},
		{text + "granted 7 lease\n", `line 2: "lease" is missing`},
		{text + "granted 7 lease 3 x\n", `line 2: "x", want the end of the line`},
		{header + "acquire x1 k 1@0 2@0 wait 0 busy\n", `line 2: "client" is "x1"`},
		{header + "acquire c1 k 1 2@0 wait 0 busy\n", `line 2: "call" is "1", want a position and nanoseconds`},
		{header + "acquire c1 k\xff 1@0 2@0 wait 0 busy\n", "line 2: key contains byte 0xff"},
		{header + "key " + strings.Repeat("k", 201) + "\n", "line 2: key is 201 bytes"},
		{header + "key\n", `line 2: "key" is missing`},
		{header + "taint k\n", `line 2: "token" is missing`},
		{header + "steal c1 k 1@0 2@0\n", `line 2: "steal", want acquire, release, key or taint`},
		{header + "acquire c1 k 1@0 - wait 0 indeterminate\n", `line 2: "return" is "-"`},
		{header + "release c1 k 1@0 2@0 token 7 tries 256 released\n", `line 2: "tries" is "256", want a number`},
		{header + "release c1 k 1@0 2@0 token 7 tries 1 lanes released\n", `line 2: "outcome" is "lanes"`},
		{text + "granted 7 lease ever\n", `line 2: "lease" is "ever", want a number`},
		{text + "granted 7 for 3\n", `line 2: "for", want "lease"`},
		{text + "granted  lease 1\n", `line 2: "token" is missing`},
		{"ticketing-history 1 drift 0 skew 1 lane recorded\n", `line 1: "skew", want "lane"`},
		{"ticketing-history 1 drift 0 lane recorded tokens x\n", `line 1: "tokens x", want the end of the line`},
	} {
		h, err := history.Read(strings.NewReader(c.in))
		require.ErrorContains(t, err, c.want, "%.200q", c.in)
		require.NotContains(t, err.Error(), "\n")
		require.Nil(t, h)
	}
}

// FuzzRead checks that a valid history can be written and read back.
func FuzzRead(f *testing.F) {
	f.Add(exampleFile(f))
	f.Fuzz(func(t *testing.T, in []byte) {
		h, err := history.Read(bytes.NewReader(in))
		if err != nil || new(history.Validator).Validate(h) != nil {
			return
		}
		for i := range h.Ops {
			h.Ops[i].Line = 0
		}
		var text bytes.Buffer
		require.NoError(t, history.WriteText(&text, h))
		require.Equal(t, h, read(t, text.Bytes()))
	})
}
