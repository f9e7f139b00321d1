package history_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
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

const (
	textHeader = "ticketing-history 1 drift 0 uncertainty 0 lane recorded\n"
	unordered  = "ticketing-history 1 drift 0 uncertainty 0 lane recorded tokens unordered\n"
	jsonHeader = `{"ticketing-history":1,"drift_ppm":0,"uncertainty_nanos":0,"lane_recorded":true}` + "\n"
)

// example returns the history of testdata, which uses every feature, without line numbers.
func example(t testing.TB) *model.History { return exampleOf(t, "history") }

func exampleOf(t testing.TB, name string) *model.History {
	text, err := os.ReadFile("testdata/" + name + ".text")
	require.NoError(t, err)
	return read(t, text)
}

func read(t testing.TB, file []byte) *model.History {
	h, err := history.Read(iotest.OneByteReader(bytes.NewReader(file)))
	require.NoError(t, err)
	for i := range h.Ops {
		require.Positive(t, h.Ops[i].Line)
		h.Ops[i].Line = 0
	}
	return h
}

// TestFormats reads the same history in both formats, and writes it as text.
func TestFormats(t *testing.T) {
	h := example(t)
	require.Equal(t, model.Header{DriftPPM: 200, UncertaintyNanos: 7, LaneRecorded: true}, h.Header)
	require.Equal(t, model.Op{
		Kind: model.Release, Outcome: model.NotFound, Tries: 255, Lane: true, Client: 2, Key: 2, Token: math.MaxUint64,
		Call: model.Stamp{Seq: 7, At: 200}, Return: model.Stamp{Seq: 8, At: 300},
	}, h.Ops[3])
	testFormats(t, "history", h)
}

// TestOtherServices reads and writes a history with opaque tokens.
func TestOtherServices(t *testing.T) {
	h := exampleOf(t, "unordered")
	require.Equal(t, model.TokensUnordered, h.Header.Tokens)
	require.Equal(t, []string{"kQ8x==", `"\"`}, h.OpaqueTokens)
	require.NoError(t, new(history.Validator).Validate(h))
	testFormats(t, "unordered", h)
	numbers := strings.Replace(jsonHeader, "}", `,"tokens":"unordered"}`, 1) +
		`{"key":"k","op":"renew","outcome":"indeterminate","client":3,"call":[0,0],"token":12,"lease":"unknown"}` + "\n"
	require.Equal(t, []string{"12"}, read(t, []byte(numbers)).OpaqueTokens)
}

// Every key of the wire protocol survives both formats.
func TestKeysOutsideASCII(t *testing.T) {
	for _, key := range []string{"clé/鍵/🔑", "\x00", "\ta\t", "\x1b\x7f", "\u0085\u00a0\u2028", "\uFFFD", `":\`, "-"} {
		h := example(t)
		h.Keys[2] = key
		require.NoError(t, new(history.Validator).Validate(h))
		var file bytes.Buffer
		require.NoError(t, history.WriteText(&file, h))
		require.Equal(t, h, read(t, file.Bytes()), "%q", key)

		quoted, err := json.Marshal(key)
		require.NoError(t, err)
		require.Equal(t, []string{key}, read(t, fmt.Appendf(nil, `%s{"key":%s}`+"\n", jsonHeader, quoted)).Keys)
	}
}

func testFormats(t *testing.T, example string, h *model.History) {
	failed := errors.New("disk full")
	for _, format := range []string{"text", "json"} {
		file, err := os.ReadFile("testdata/" + example + "." + format)
		require.NoError(t, err)
		require.Equal(t, h, read(t, file))
		for n := range file {
			_, err := history.Read(bytes.NewReader(file[:n]))
			require.Equal(t, n > 0 && file[n-1] == '\n', err == nil, "cut after %d bytes", n)
		}
		_, err = history.Read(io.MultiReader(bytes.NewReader(file), iotest.ErrReader(failed)))
		require.ErrorIs(t, err, failed)
	}

	want, err := os.ReadFile("testdata/" + example + ".text")
	require.NoError(t, err)
	var got bytes.Buffer
	require.NoError(t, history.WriteText(&got, h))
	require.Equal(t, string(want), got.String())
	require.ErrorIs(t, history.WriteText(failingWriter{failed}, h), failed)
}

func TestDescribe(t *testing.T) {
	for line, want := range map[string]string{
		"acquire c1 k 1@100 2@2000 wait 0 busy": "acquire of lock k, at 0.000000100 s; at 0.000002 s it returns busy",
		"acquire c1 the-ledger-of-the-head-office 1@-1500000000 2@0 wait 0 granted 9007199254740991 lease 1500": "" +
			"acquire of lock the-ledger…ead-office, at -1.500000 s; " +
			"at 0.000000 s it returns granted, token 900…740991",
		"release c1 k 1@1000000001 2@2000000000 token 7 tries 2 lane not-found": "release of lock k, token 7, " +
			"2 tries, for no caller, at 1.000000 s; at 2.000000 s it returns not-found",
	} {
		h, err := history.Read(strings.NewReader(textHeader + line + "\n"))
		require.NoError(t, err)
		require.Equal(t, "line 2: client 1 calls "+want, history.Describe(h, 0))
	}
}

type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 0, f.err }

func TestReadErrors(t *testing.T) {
	const text = textHeader + "acquire c1 k 1@0 2@0 wait 0 "
	const json = jsonHeader + `{"op":"acquire","client":1,"key":"k","call":[1,0],"return":[2,0],"outcome":"busy"`
	for _, c := range []struct{ in, want string }{
		{"", "line 1: an empty file"},
		{"# only a comment\n", "line 1: an empty file"},
		{"\x1f\x8b\x08\x00", "line 1: the file is compressed with gzip"},
		{"\xff\xfet\x00i\x00", "line 1: the file is in UTF-16"},
		{"\xef\xbb\xbf" + textHeader, "line 1: the file begins with a byte order mark (BOM)"},
		{"ELF nonsense\n", `line 1: not the header of a ticketing history: "op" is "ELF", want acquire`},
		{"key k\n", "line 1: not the header"},
		{"{}\n", "line 1: not the header"},
		{"ticketing-history 2 new fields\n", "line 1: version 2 of the format, want 1"},
		{strings.Replace(jsonHeader, ":1,", ":3,", 1), "line 1: version 3 of the format, want 1"},
		{"ticketing-history 1 drift 1000001 uncertainty 0 lane recorded\n", "line 1: a drift of 1000001 ppm"},
		{strings.Replace(textHeader, "recorded", "maybe", 1), `line 1: "lane_recorded" is "maybe"`},
		{textHeader + "\n# comment\n" + textHeader, "line 4: a second header"},
		{text + "busy" + strings.Repeat(" ", 4096) + "\n", "line 2: longer than 4096 bytes"},
		{text + "bu", "line 2: the file ends within the line"},
		{text + "gone\n", `line 2: "outcome" is "gone", want an outcome`},
		{text + "busy\r\n", "line 2: ends with CRLF"},
		{json + "}\r\n", "line 2: ends with CRLF"},
		{text + "busy\x00\n", "line 2: byte 33 is NUL"},
		{textHeader + "acquire c1 k 1@0\n", `line 2: the line ends before "return"`},
		{textHeader + "acquire c1 k [ 2@0 wait 0 busy\n", `line 2: "call" is "["`},
		{text + "granted 18446744073709551616 lease 3\n", `line 2: "token" is "18446744073709551616", want a number`},
		{text + "granted 7 lease\n", `line 2: the line ends before "lease"`},
		{text + "granted 7 lease 3 x\n", `line 2: "x", want the end of the line`},
		{textHeader + "acquire x1 k 1@0 2@0 wait 0 busy\n", `line 2: "client" is "x1"`},
		{textHeader + "acquire c1 k 1 2@0 wait 0 busy\n", `line 2: "call" is "1", want a position and nanoseconds`},
		{textHeader + "acquire c1 k\xff 1@0 2@0 wait 0 busy\n", "line 2: a key with the byte 0xff"},
		{textHeader + "key " + strings.Repeat("k", 201) + "\n", "line 2: a key of 201 bytes"},
		{jsonHeader + "{\"key\": \"k\xff\"}\n", "line 2: not valid UTF-8"},
		{jsonHeader + `{"key":"a\nb"}` + "\n", "line 2: a key with the byte 0x0a"},
		{jsonHeader + `{"key":"a\r"}` + "\n", "line 2: a key with the byte 0x0d"},
		{textHeader + "key\n", `line 2: the line ends before "key"`},
		{json + "\n", "line 2: unexpected end of JSON input"},
		{json + "} x\n", "line 2: invalid character 'x' after top-level value"},
		{json + `,"key":"k` + "\n", "line 2: unexpected end of JSON input"},
		{json + `,"key":"\q"}` + "\n", "line 2: invalid character 'q' in string escape code"},
		{json + `,"key" "k"}` + "\n", "line 2: invalid character '\"' after object key"},
		{json + ` "key":"k"}` + "\n", "line 2: invalid character '\"' after object key:value pair"},
		{json + "}\x00 x\n", "line 2: byte 83 is NUL"},
		{strings.Replace(json, `"op":"acquire",`, "", 1) + "}\n", `line 2: "op" is missing`},
		{strings.Replace(json, `"key":"k",`, "", 1) + "}\n", `line 2: "key" is missing`},
		{strings.Replace(json, `"call":[1,0],`, "", 1) + "}\n", `line 2: "call" is missing`},
		{strings.Replace(json, `"return":[2,0],`, "", 1) + "}\n", `line 2: "return" is missing`},
		{strings.Replace(json, `,"outcome":"busy"`, "", 1) + "}\n", `line 2: "outcome" is missing`},
		{json + `,"taint":1}` + "\n", "line 2: an operation and a taint"},
		{json + `,"weight":1}` + "\n", `line 2: unknown field "weight"`},
		{json + `,"wait":1.5}` + "\n", `line 2: "wait" is "1.5", want a number in its range`},
		{json + `,"return":[1]}` + "\n", `line 2: "return" is "[1]", want a position and nanoseconds`},
		{jsonHeader + `{"op":"steal"}` + "\n", `line 2: "op" is "steal"`},
		{strings.Replace(textHeader, "\n", " tokens x\n", 1), `line 1: tokens are "x", want by-key or unordered`},
		{textHeader + "acquire c1 k 1@0 2@0 wait 0 granted 7 lease ever\n", `line 2: "lease" is "ever"`},
		{json + `,"token":"x"}` + "\n", `line 2: "token" is "x", want a number unless the header`},
		{json + `,"lease":"ever"}` + "\n", `line 2: "lease" is "ever", want milliseconds, none or unknown`},
		{json + `,"token":1.5}` + "\n", `line 2: "token" is "1.5"`},
		{unordered + "acquire c1 k 1@0 2@0 wait 0 granted  lease 1\n", `line 2: the line ends before "token"`},
		{unordered + "acquire c1 k 1@0 2@0 wait 0 granted a\xff lease 1\n", "line 2: a token with the byte 0xff"},
	} {
		h, err := history.Read(strings.NewReader(c.in))
		require.ErrorContains(t, err, c.want, "%.200q", c.in)
		require.NotContains(t, err.Error(), "\n")
		require.Nil(t, h)
	}
}

// FuzzRead checks that a valid history can be written and read back.
func FuzzRead(f *testing.F) {
	for _, name := range []string{"history.text", "history.json", "unordered.text", "unordered.json"} {
		file, err := os.ReadFile("testdata/" + name)
		require.NoError(f, err)
		f.Add(file)
	}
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
