package sweep

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2/maybe"
)

// When a ChunkFile is condensed, in bytes.
const (
	condenseAbove = 1 << 20  // of a file, when a sweep begins
	condenseEvery = 16 << 20 // of what a sweep wrote. A night with many kinds of failures writes some 70 MB
)

// condense replaces the chunks of each sweep in a directory by one line with their sum. Without that, each night would
// add some 40 MB for 20 million seeds, and take longer to begin and to report than the one before.
func condense(dir string) error {
	name := filepath.Join(dir, ChunkFile)
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	var text []byte
	var sum entry // of the chunks since the last line of another kind
	var failed error
	flush := func() {
		if sum.Chunk != nil {
			line, err := sum.encode()
			text, sum, failed = append(text, line...), entry{}, errors.Join(failed, err)
		}
	}
	_, err = readEntries(f, name, func(line []byte, e entry) {
		if sum.addChunk(e) {
			return
		}
		flush()
		if e.Chunk != nil {
			sum = e
		} else {
			text = append(text, line...)
		}
	})
	flush()
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	return maybe.WriteFile(name, text, 0o666)
}

// addChunk adds the chunks of another line, if they are of the same sweep.
func (e *entry) addChunk(o entry) bool {
	if e.Chunk == nil || o.Chunk == nil || e.Chunk.Build != o.Chunk.Build || e.Chunk.Scenario != o.Chunk.Scenario {
		return false
	}
	e.Ranges = e.ranges()
	e.Ranges.addAll(o.ranges())
	e.Chunk.Add(&o.Chunk.Sum)
	return true
}

// ranges returns the seeds of a line with chunks.
func (e *entry) ranges() Ranges {
	if e.Ranges != nil {
		return e.Ranges
	}
	return Ranges{{e.Chunk.First, e.Chunk.First + e.Chunk.Seeds}}
}
