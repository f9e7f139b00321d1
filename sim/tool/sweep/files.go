package sweep

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

const (
	replayExt = ".replay"

	savedBytesMax = 1 << 20 // larger recordings are saved as just a seed
	filesPerIDMax = 16      // maximum number of files per failure ID in a directory
)

// A CommentFunc returns the comment for a replay file, given the result of its run. It must be safe for concurrent use.
// Most callers use report.Comment.
type CommentFunc func(*Session, *replay.File, *sim.Result) string

// A savedFile is a replay file that reproduces a failure.
type savedFile struct {
	name  string
	known spec.Known  // see Finding.ReplayKnown
	run   *sim.Result // see Finding.Recorded
}

// Replay runs every replay file in the directory and saves the outcomes in the Result. Any other failure that turns up
// along the way gets its own finding and replay file. If ctx is done, Replay skips the remaining files.
func (s *Store) Replay(ctx context.Context) error {
	entries, err := os.ReadDir(s.path("."))
	if err != nil {
		return err
	}
	var others []Recording
	s.result.Replayed = nil
	for _, e := range entries {
		if filepath.Ext(e.Name()) != replayExt || ctx.Err() != nil {
			continue
		}
		f, found := s.runFile(e.Name())
		if err := s.session.Err(); err != nil {
			return err
		}
		s.result.Replayed = append(s.result.Replayed, f)
		others = append(others, found...)
		if err := s.Save(); err != nil {
			return err
		}
	}

	for _, run := range others {
		if _, hasFile := s.files[run.Result.ID()]; hasFile {
			continue
		}
		if err := s.saveOther(run); err != nil {
			return err
		}
	}
	return s.Save()
}

// runFile replays the named file. It returns the outcome as a Finding, along with any unrelated failures found during
// the replay. A file that still reproduces its failure is added to s.files, so that the sweep does not save a second
// file for the same failure.
func (s *Store) runFile(name string) (f Finding, others []Recording) {
	f = Finding{ID: name, ReplayFile: name, Replay: Unreadable}
	f.Example.Verdict = sim.Unknown
	file, err := replay.Load(s.path(name))
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f, nil
	}

	session := s.session.fresh()
	defer session.Close()
	r := session.Replay(file, false)
	f.Replay, f.Note, f.ReplayKnown = r.State, r.Why, r.Result.Known
	if r.Why != "" { // Fuzzed runs took place, and any of them may have needed any entry.
		f.ReplayKnown = session.Known
	}
	switch err := Untestable(&r.Result); {
	case err != nil:
		f.Replay, f.Note = Unreadable, s.path(name)+": "+err.Error()
		return f, nil
	case r.State == Unreadable:
		f.Note = s.path(name) + ": " + r.Why + "; move it to the directory for that client"
		f.Example.Spec = file.Spec
		return f, nil
	case !r.State.Fails():
		// Use the recorded failure as the example, since a passing result would not show what was fixed.
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case file.Expects(r.Result):
		s.files[r.Result.ID()] = savedFile{name, f.ReplayKnown, abridge(r.Result)}
	}
	f.setExample(&r.Result)
	if r.Result.Verdict == sim.Pass { // There is no failure ID.
		f.ID = name
	}
	return f, r.Others
}

// saveOther saves a failure that was found while checking an earlier finding.
func (s *Store) saveOther(run Recording) error {
	name := s.newFileName(&run.Result)
	if name == "" {
		return fmt.Errorf("%s: cannot save a run that fails with %s: delete some of the %d files with that ID",
			s.result.Dir, run.Result.ID(), filesPerIDMax)
	}
	f := Finding{ReplayFile: name, ReplayKnown: run.Result.Known, Replay: StillFails}
	f.Note = "found while checking an earlier finding"
	f.setExample(&run.Result)
	s.result.Replayed = append(s.result.Replayed, f)
	s.files[f.ID] = savedFile{name, f.ReplayKnown, abridge(run.Result)}

	session := s.session.fresh()
	defer session.Close()
	return s.saveRun(session, name, run, "")
}

// saveSeeds makes sure that a replay file reproduces each of the seeds' findings, and stores its name in the finding. A
// finding gets no file if it is not [Reproducible] or the directory already contains filesPerIDMax files with its ID.
//
// Until the file is shrunk, it contains only the seed of the finding's current example. That is cheap to save, and
// preserves the finding if the sweep is killed.
func (s *Store) saveSeeds() error {
	s.result.Findings = slices.Clone(s.result.Findings) // The running sweep owns the original.
	for i := range s.result.Findings {
		f := &s.result.Findings[i]
		saved, ok := s.files[f.ID]
		if !ok && Reproducible(&f.Example) {
			saved.name = s.newFileName(&f.Example)
		}
		if s.isUnshrunk(saved.name) {
			file := replay.OfSeed(&f.Example)
			file.Build = s.result.Build
			if err := file.Save(s.path(saved.name)); err != nil {
				return err
			}
			saved.known, saved.run = f.Example.Known, nil
			s.files[f.ID] = saved
		}
		f.ReplayFile, f.ReplayKnown, f.Recorded, f.Shrunk = saved.name, saved.known, saved.run, false
	}
	return nil
}

// newFileName returns an unused file name for failure r, or "" if all names are taken.
//
// File names are derived from the failure ID, so a failure has the same file name in every directory. If the name is
// taken by an older file that now passes, the new file gets a numeric suffix. We keep the older file because it may be
// the only regression test for a different bug with the same ID.
func (s *Store) newFileName(r *sim.Result) (name string) {
	stem := fmt.Sprintf("%s-%08x", r.Property, crc32.ChecksumIEEE([]byte(r.ID())))
	name = stem + replayExt
	for number := 2; exists(s.path(name)); number++ {
		if number > filesPerIDMax {
			return ""
		}
		name = fmt.Sprintf("%s-%d%s", stem, number, replayExt)
	}
	return name
}

func (s *Store) path(name string) string { return filepath.Join(s.result.Dir, name) }

// isUnshrunk reports whether the named replay file is missing or contains only a seed, so that the Store may replace
// it. It returns false for the empty name, which means that the finding has no file.
func (s *Store) isUnshrunk(name string) bool {
	if name == "" {
		return false
	}
	file, err := replay.Load(s.path(name))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return file.Seeded
}

// Shrink replaces the seed-only replay files of the sweep's findings with shrunk runs, working on up to the given
// number of findings concurrently. If ctx is done, the remaining files keep their seeds.
func (s *Store) Shrink(ctx context.Context, workers int) error {
	s.savedAt = time.Time{} // Force a checkpoint, because shrinking can take minutes.
	if err := s.Checkpoint(); err != nil {
		return err
	}
	byFile := map[string]*Finding{}
	for i, f := range s.result.Replayed { // An interrupted sweep may have left a seed behind.
		if f.Replay == StillFails {
			byFile[f.ReplayFile] = &s.result.Replayed[i]
		}
	}
	for i, f := range s.result.Findings {
		byFile[f.ReplayFile] = &s.result.Findings[i]
	}

	var g errgroup.Group
	g.SetLimit(max(1, workers))
	for _, name := range slices.Sorted(maps.Keys(byFile)) {
		g.Go(func() error { return s.saveShrunk(ctx, byFile[name]) })
	}
	return g.Wait()
}

// saveShrunk shrinks the finding's example run and saves the result in the finding's replay file. If ctx is done, it
// saves nothing: a partially shrunk run would prevent a retry, because the Store never replaces a file with draws.
func (s *Store) saveShrunk(ctx context.Context, f *Finding) error {
	if ctx.Err() != nil || !s.isUnshrunk(f.ReplayFile) {
		return nil
	}
	session := s.session.fresh()
	defer session.Close()
	session.Known = f.Example.Known // The finding's command lists only these, and must shrink to the same run.
	file, res, err := replay.Record(session, f.Example.Seed, ConfigOf(&f.Example))
	if err != nil {
		return err
	}
	if res.ID() != f.ID { // The client is nondeterministic, or the example is a fuzzed run.
		return session.Err()
	}

	// Some runs, such as crashes, cannot be shrunk. Save the full recording instead, if it is small enough.
	short, end, err := session.Shrink(ctx, file)
	isShrunk := err == nil && isSmall(short)
	switch {
	case isShrunk:
		file, res, _ = short.Replay(session, sim.Config{}) // The comment must describe the shrunk run.
	case !isSmall(file):
		file = replay.OfSeed(&res)
	}
	if ctx.Err() != nil || session.Err() != nil {
		return session.Err()
	}
	f.ReplayKnown = res.Known
	if isShrunk {
		f.Recorded, f.Shrunk = abridge(res), true
	}
	return s.saveRun(session, f.ReplayFile, Recording{res, file}, end.Note(1))
}

// saveRun saves a recorded run under the given name. The note, if any, ends the file's comment.
func (s *Store) saveRun(session *Session, name string, run Recording, note string) error {
	run.File.Locate(session)
	run.File.Build = s.result.Build
	run.File.Comment = s.comment(session, run.File, &run.Result) + note
	if err := session.Err(); err != nil {
		return err
	}
	return s.whileLocked(func() error { return run.File.Save(s.path(name)) })
}

// isSmall reports whether f is small enough to be saved with its draws.
func isSmall(f *replay.File) bool { return len(f.Text()) <= savedBytesMax }
