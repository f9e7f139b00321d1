// Package textfile reads the lines of the files that people edit: histories, replay files and known lists.
//
// A file is in UTF-8, or in UTF-16 if it starts with that byte order mark. Byte order marks, CRLF, blank lines and
// spaces at the end of a line make no difference. Everything else reaches the format's parser unchanged, including
// invalid UTF-8 and a tab at the end of a line, because replacing or trimming them could turn two keys into one. A line
// may have up to 64 MiB.
//
// Invalid UTF-16 is the exception. The decoder of golang.org/x/text cannot report an unpaired surrogate, and replaces
// it with U+FFFD, so two keys that differ only in such a surrogate become one. No key on the wire contains one, because
// UTF-8 cannot encode it.
package textfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const lineMax = 64 << 20

// A Format holds what differs between the kinds of file.
type Format struct {
	BytesMax     int64 // the maximum size of the text, in UTF-8
	NeedsNewline bool  // a last line without a newline is an error, because the file may have been cut off
}

// Read calls parse with each line that is not blank, and its number. It stops at the first error, and returns it in the
// form "line N: reason". If in is a file that is too long, Read parses none of it, and the error names no line.
func (f Format) Read(in io.Reader, parse func(line string, number int) error) error {
	errTooLong := fmt.Errorf("the file is longer than %d bytes", f.BytesMax)
	if file, ok := in.(storedFile); ok && f.isTooLong(file) {
		return errTooLong
	}

	text := &io.LimitedReader{R: decode(in)}
	lines := bufio.NewReader(text)
	var size int64
	for number := 1; ; number++ {
		text.N = min(lineMax, f.BytesMax-size) + 1 // Otherwise ReadString would keep all of an endless line.
		whole, err := lines.ReadString('\n')
		size += int64(len(whole))
		line, isLast := strings.TrimRight(whole, " \r\n"), err == io.EOF

		switch {
		case err != nil && !isLast:
		case size > f.BytesMax:
			err = errTooLong
		case len(whole) > lineMax:
			err = fmt.Errorf("longer than %d bytes", lineMax)
		case strings.TrimLeft(line, " \t") == "":
			err = nil
		case isLast && f.NeedsNewline:
			err = errors.New("the file ends without a newline, so it may have been cut off")
		default:
			err = parse(line, number)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
		if isLast {
			return nil
		}
	}
}

func decode(in io.Reader) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// A storedFile can be measured before it is read, as an *os.File can.
type storedFile interface {
	fs.File
	io.ReaderAt
}

// isTooLong reports whether a file's text exceeds the limit, without keeping any of it. The size alone cannot tell,
// because UTF-16 takes up to twice as many bytes.
func (f Format) isTooLong(file storedFile) bool {
	info, err := file.Stat()
	if err != nil || info.Size() <= f.BytesMax {
		return false
	}
	size, _ := io.CopyN(io.Discard, decode(io.NewSectionReader(file, 0, info.Size())), f.BytesMax+1)
	return size > f.BytesMax
}
