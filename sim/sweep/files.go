package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"ticketing/sim"
	"ticketing/sim/replay"
)

const (
	replayExt = ".replay"

	savedBytesMax = 1 << 20 // a run with a larger file is saved as its seed
	filesPerIDMax = 16      // if a directory has so many files of one ID and all pass, a new hit gets none
)

// replayFile runs a replay file in the directory, and returns its outcome as the log has it.
func (s *Store) replayFile(name, commit string) *Finding {
	f := &Finding{ID: name, Commit: commit, ReplayFile: name, Replay: Unreadable}
	f.Example.Verdict = sim.Unknown
	path := filepath.Join(s.dir, name)
	file, err := replay.Load(path)
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f
	}

	session := NewSession(s.adapter) // No file may depend on what has run before it.
	defer session.Close()
	r := session.Replay(file, false)
	switch {
	case r.State == Unreadable:
		f.Note = path + ": " + r.Why + "; move it to the directory of that client"
		f.Example.Spec = file.Spec
		return f
	case !r.State.Fails():
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case file.Expects(r.Result):
		s.files[r.Result.ID()] = name
	}
	f.setExample(&r.Result)
	f.ID, f.Replay, f.Note = cmp.Or(file.ID(), name), r.State, r.Why
	return f
}

// fileOf returns the name of a file in the directory that shows the failure r, or "" if r can have none. If there is no
// such file yet, it saves one.
//
// A file that has the ID of r and passes is left as it is, because it may be the only test of another bug with that ID.
// The new file then gets a number. Apart from that, an ID has the same file name in every directory.
func (s *Store) fileOf(r *sim.Result) (name string, err error) {
	if name, ok := s.files[r.ID()]; ok || !Reproducible(r) {
		return name, nil
	}

	stem := fmt.Sprintf("%s-%08x", r.Property, crc32.ChecksumIEEE([]byte(r.ID())))
	name = stem + replayExt
	for number := 2; exists(filepath.Join(s.dir, name)); number++ {
		if number > filesPerIDMax {
			return "", nil
		}
		name = fmt.Sprintf("%s-%d%s", stem, number, replayExt)
	}
	s.files[r.ID()] = name
	return name, s.saveSeed(filepath.Join(s.dir, name), r)
}

// saveSeed saves a file that only names the seed of r. That costs no time, and keeps the finding if the sweep is
// killed.
func (s *Store) saveSeed(path string, r *sim.Result) error {
	file := replay.OfSeed(r)
	file.Build = s.current.Build
	return file.Save(path)
}

// isReplaceable reports whether the file of a finding holds only a seed, or has been deleted. path may be empty.
func isReplaceable(path string) bool {
	file, err := replay.Load(path)
	return path != "" && errors.Is(err, fs.ErrNotExist) || err == nil && file.Seeded
}

// saveShrunk replaces the file of f with its shrunk example, if it [isReplaceable]. A file with draws is there for
// good, so it saves only the seed if ctx ends the shrinking early.
func (s *Store) saveShrunk(ctx context.Context, f *Finding) error {
	if !isReplaceable(f.ReplayFile) {
		return nil
	}
	if err := s.saveSeed(f.ReplayFile, &f.Example); err != nil || ctx.Err() != nil {
		return err
	}

	session := NewSession(s.adapter)
	defer session.Close()
	file, res, err := replay.Record(session, f.Example.Seed, ConfigOf(&f.Example))
	if err != nil || res.ID() != f.ID { // Runs that have differed need not differ again.
		return err
	}
	if short, _, err := session.Shrink(ctx, file); err == nil && isSmall(short) {
		file, res, _ = short.Replay(session, sim.Config{})
	} else if !isSmall(file) {
		file = replay.OfSeed(&res)
	}
	if ctx.Err() != nil {
		return nil
	}

	file.Build = s.current.Build
	file.Comment = s.comment(session, file, &res)
	return file.Save(f.ReplayFile)
}

func isSmall(f *replay.File) bool { return len(f.Text()) <= savedBytesMax }
