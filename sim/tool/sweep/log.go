package sweep

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/google/renameio/v2/maybe"
)

// ChunkFile is the name of the log file in a [Store] directory. Each sweep appends its plan, its replay outcomes and
// its chunks, and the Store periodically compacts the log. Each line is a JSON object whose first field is a checksum
// of the rest of the line:
//
//	{"crc32c":"01234567","chunk":{...}}
const ChunkFile = "chunks.jsonl"

// An entry is one line of the log. Exactly one of Plan, Chunk, Replayed and Complete is set. A Plan entry starts a
// sweep, and the entries that follow belong to that sweep. Replay file names are relative to the log's directory.
type entry struct {
	Plan *Plan `json:"plan,omitempty"`

	Ranges Ranges `json:"ranges,omitempty"` // the seeds in Chunk; set only if compaction merged several chunks
	Chunk  *Chunk `json:"chunk,omitempty"`

	Replayed *Finding `json:"replayed,omitempty"` // the outcome of a replay file

	Complete bool `json:"complete,omitempty"` // see [Store.MarkComplete]

	At time.Time `json:"at,omitzero"` // start time of the sweep; set only with Plan
}

// seeds returns the seeds in e.Chunk.
func (e *entry) seeds() Ranges {
	if e.Ranges != nil {
		return e.Ranges
	}
	return Ranges{{From: e.Chunk.First, To: e.Chunk.First + e.Chunk.Seeds}}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// withChecksum builds a log line by prepending the checksum field to rest.
func withChecksum(rest []byte) []byte {
	return fmt.Appendf(nil, `{"crc32c":"%08x",%s`, crc32.Checksum(rest, castagnoli), rest)
}

// encode returns e as a log line.
func (e *entry) encode() []byte {
	text, err := json.Marshal(e)
	if err != nil {
		panic(err) // Marshaling an entry cannot fail.
	}
	fields := text[1:] // withChecksum supplies the opening brace.
	return withChecksum(append(fields, '\n'))
}

// decode reads a log line into e and reports whether the line is intact.
func (e *entry) decode(line []byte) bool {
	_, rest, _ := bytes.Cut(line, []byte(","))
	return bytes.Equal(line, withChecksum(rest)) && json.Unmarshal(line, e) == nil
}

// readLog calls visit for each entry in the named log and returns the size of the intact part. It ignores a torn last
// line, which a crash can leave behind.
func readLog(name string, visit func(entry)) (size int64, err error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}

	// A running sweep may be appending to the log, so read only what is there now.
	r := bufio.NewReaderSize(io.LimitReader(f, info.Size()), 1<<16)
	for number := 1; ; number++ {
		line, err := r.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return 0, err
		}

		var e entry
		if intact := e.decode(line); !intact {
			if _, err := r.Peek(1); err == io.EOF { // Either the last line is torn or there are no more lines.
				return size, nil
			}
			return 0, fmt.Errorf("%s: line %d is damaged; delete it to run its seeds again", name, number)
		}
		size += int64(len(line))
		visit(e)
	}
}

// compact rewrites a log, merging each sweep's chunks into one entry. Every sweep and report reads the whole log, and
// without compaction each nightly run of 20 million seeds would add 40 to 70 MB to it.
func compact(name string) error {
	var entries []entry
	_, err := readLog(name, func(e entry) {
		if n := len(entries); n > 0 && entries[n-1].canMerge(e) {
			entries[n-1].merge(e)
		} else {
			entries = append(entries, e)
		}
	})
	if err != nil {
		return err
	}

	var text []byte
	for _, e := range entries {
		text = append(text, e.encode()...)
	}
	return maybe.WriteFile(name, text, 0o666)
}

// canMerge reports whether e and next hold chunks with the same build and Spec.
func (e *entry) canMerge(next entry) bool {
	a, b := e.Chunk, next.Chunk
	if a == nil || b == nil {
		return false
	}
	return a.Build == b.Build && a.Spec == b.Spec
}

// merge adds next's chunk to e's.
func (e *entry) merge(next entry) {
	e.Ranges = e.seeds()
	e.Ranges.add(next.seeds()...)
	e.Chunk.Add(&next.Chunk.Sum)
}
