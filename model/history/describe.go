package history

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"strings"

	"ticketing/model"
)

// Describe returns the location and the text of h.Ops[i] on one line. It quotes h.Source if it can, and otherwise
// uses the text format.
func Describe(h *model.History, i int) string {
	op := &h.Ops[i]
	if h.Source != nil && op.Line > 0 {
		if text, ok := h.Source.Line(int(op.Line)); ok {
			return Location(h, i) + ": " + text
		}
	}
	return Location(h, i) + ": " + formatOp(h, op)
}

// Location returns "line N" if h.Ops[i] was read from a file, and "operation i" otherwise.
func Location(h *model.History, i int) string {
	if line := h.Ops[i].Line; line > 0 {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("operation %d", i)
}

// NewSource returns a Source that rereads lines from file on demand, so that a long history's text need not stay in
// memory. It does not quote lines longer than 64 KiB, and is not safe for concurrent use.
func NewSource(file io.ReaderAt) model.Source { return &source{file: file, offsets: []int64{0}} }

const (
	blockLines    = 1024 // lines per entry of a source's index
	quoteBytesMax = 64 << 10
)

type source struct {
	file    io.ReaderAt
	offsets []int64 // where each block of lines starts, as far as the file has been scanned
}

// Line implements model.Source.
func (s *source) Line(n int) (string, bool) {
	block := min((n-1)/blockLines, len(s.offsets)-1)
	offset := s.offsets[block]
	in := bufio.NewReader(io.NewSectionReader(s.file, offset, math.MaxInt64))

	for line := block*blockLines + 1; ; line++ {
		text, _ := in.ReadString('\n')
		if text == "" {
			return "", false // the file is a pipe, or has been truncated
		}
		if line == n {
			return strings.TrimRight(text, "\r\n"), len(text) <= quoteBytesMax
		}

		offset += int64(len(text))
		if line == len(s.offsets)*blockLines {
			s.offsets = append(s.offsets, offset)
		}
	}
}
