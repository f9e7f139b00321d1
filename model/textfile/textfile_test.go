package textfile_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"ticketing/model/textfile"
)

var strict = textfile.Format{BytesMax: 100, NeedsNewline: true}

// read returns the lines that the format passes to its parser, each after its number.
func read(f textfile.Format, in io.Reader) (lines []string, err error) {
	err = f.Read(in, func(line string, number int) error {
		if line == "bad" {
			return errors.New("rejected")
		}
		lines = append(lines, fmt.Sprint(number, ":", line))
		return nil
	})
	return lines, err
}

func TestWaysToSaveAFile(t *testing.T) {
	const clean = "key é🔑\t\n\n b\u00a0\n"
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	inUTF16 := func(order unicode.Endianness) string {
		text, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(windows)
		require.NoError(t, err)
		return text
	}
	for name, text := range map[string]string{
		"clean":           clean,
		"BOM":             "\ufeff" + clean,
		"CRLF":            windows,
		"UTF-16LE":        inUTF16(unicode.LittleEndian),
		"UTF-16BE":        inUTF16(unicode.BigEndian),
		"trailing spaces": strings.ReplaceAll(clean, "\n", "  \r\n"),
		"blank lines":     clean + "\n \t\n  ",
	} {
		lines, err := read(strict, iotest.OneByteReader(strings.NewReader(text)))
		require.NoError(t, err, name)
		require.Equal(t, []string{"1:key é🔑\t", "3: b\u00a0"}, lines, name)
	}
}

func TestInvalidUTF8IsKept(t *testing.T) {
	for _, start := range []string{"", "\ufeff"} {
		lines, err := read(strict, strings.NewReader(start+"a\xff\n"))
		require.NoError(t, err)
		require.Equal(t, []string{"1:a\xff"}, lines)
	}
}

func TestFinalNewline(t *testing.T) {
	lines, err := read(textfile.Format{BytesMax: 3}, strings.NewReader("a\nb"))
	require.NoError(t, err)
	require.Equal(t, []string{"1:a", "2:b"}, lines)

	_, err = read(strict, strings.NewReader("a\nb\r"))
	require.EqualError(t, err, "line 2: the file ends without a newline, so it may have been cut off")
}

// endless repeats one byte.
type endless byte

func (e endless) Read(into []byte) (int, error) {
	for i := range into {
		into[i] = byte(e)
	}
	return len(into), nil
}

func TestErrors(t *testing.T) {
	_, err := read(strict, strings.NewReader("a\r\n\r\nbad \r\n"))
	require.EqualError(t, err, "line 3: rejected")

	_, err = read(strict, io.MultiReader(strings.NewReader("abc\nb"), iotest.ErrReader(io.ErrClosedPipe)))
	require.ErrorIs(t, err, io.ErrClosedPipe)

	_, err = read(strict, endless('\n'))
	require.ErrorContains(t, err, "the file is longer than 100 bytes")

	_, err = read(textfile.Format{BytesMax: 1 << 40}, endless(0))
	require.EqualError(t, err, "line 1: longer than 67108864 bytes")
}

func TestLimitComesBeforeMemory(t *testing.T) {
	line := strings.NewReader(strings.Repeat("a", 1<<20))
	_, err := read(strict, line)
	require.EqualError(t, err, "line 1: the file is longer than 100 bytes")
	require.Greater(t, line.Len(), 1<<19, "the rest of the line is not read")

	readFile := func(text string) ([]string, error) {
		name := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
		file, err := os.Open(name)
		require.NoError(t, err)
		defer file.Close()
		return read(strict, file)
	}
	lines, err := readFile(strings.Repeat("a\n", 51))
	require.EqualError(t, err, "the file is longer than 100 bytes")
	require.Empty(t, lines)

	lines, err = readFile("\xff\xfe" + strings.Repeat("a\x00\n\x00", 50))
	require.NoError(t, err, "the limit is on the text, which UTF-16 doubles")
	require.Len(t, lines, 50)
}
