package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
)

const (
	replayExt = ".replay"

	savedBytesMax = 1 << 20 // larger recordings are saved as just a seed
	filesPerIDMax = 16      // maximum number of files per failure ID in a directory
)

// runFile replays the named file at the start of a sweep. It returns the outcome as a Finding, along with any unrelated
// failures found during the replay. A file that still reproduces its failure is added to s.files, so that the sweep
// does not save a second file for the same failure.
func (s *Store) runFile(name string, p *Plan) (f *Finding, others []Recording) {
	f = &Finding{ID: name, Commit: p.Commit, ReplayFile: name, Replay: Unreadable}
	f.Example.Verdict = sim.Unknown
	path := filepath.Join(s.dir, name)
	file, err := replay.Load(path)
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f, nil
	}

	session := NewSession(s.adapter) // Use a new session so that earlier files cannot affect this one.
	defer session.Close()
	r := session.ReplayAccepting(p.Known, file, false)
	switch {
	case r.State == Unreadable:
		f.Note = path + ": " + r.Why + "; move it to the directory for that client"
		f.Example.Spec = file.Spec
		return f, nil
	case !r.State.Fails():
		// Use the recorded failure as the example, since a passing result would not show what was fixed.
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case file.Expects(r.Result):
		s.files[r.Result.ID()] = name
	}
	f.setExample(&r.Result)
	// Identify the finding by the failure ID recorded in the file, even if the replay now fails differently. If the
	// file records a passing run, there is no failure ID, so use the file name.
	f.ID = cmp.Or(file.ID(), name)
	f.Replay, f.Note = r.State, r.Why
	f.addViolations(r.Result.Violations)
	return f, r.Others
}

// runFiles replays every file in the directory at the start of a sweep and returns the outcomes as findings. Any new
// failure discovered along the way gets its own finding and replay file.
func (s *Store) runFiles(p *Plan) (findings []*Finding, err error) {
	var others []Recording
	names, _ := fs.Glob(os.DirFS(s.dir), "*"+replayExt) // The pattern is valid.
	for _, name := range names {
		f, found := s.runFile(name, p)
		findings = append(findings, f)
		others = append(others, found...)
	}

	for _, run := range append(others, s.rerunSecondary(p)...) {
		if _, hasFile := s.files[run.Result.ID()]; hasFile {
			continue
		}
		f, err := s.saveOther(run, p)
		if err != nil {
			return nil, err
		}
		findings = append(findings, f)
	}
	return findings, nil
}

// rerunSecondary checks whether secondary violations from earlier builds still occur. It reruns one seed for each
// violation and returns the runs that fail.
//
// A violation is secondary if it was never the first failure in a run. Secondary violations have no replay files.
// Without this check, we would lose track of them as soon as the first failure was fixed.
func (s *Store) rerunSecondary(p *Plan) (failed []Recording) {
	seen := map[string]bool{}
	for _, t := range slices.Backward(s.totals) {
		for _, f := range t.Findings {
			seen[f.ID] = true
		}
		for _, id := range t.ViolationIDs() {
			if t.Build == p.Build || seen[id] || t.Known.Union(p.Known).Accepts(id) {
				continue
			}
			seen[id] = true

			c := sim.Config{Spec: t.Spec}
			c.Known = p.Known
			session := NewSession(s.adapter)
			file, res, err := replay.Record(session, t.Violations[id].FirstSeed, c)
			session.Close()
			if err == nil && res.Fails() { // An error means that this build no longer supports the Spec.
				failed = append(failed, Recording{res, file})
			}
		}
	}
	return failed
}

// saveOther saves a failure that was found while checking an earlier finding.
func (s *Store) saveOther(run Recording, p *Plan) (*Finding, error) {
	name := s.newFileName(&run.Result)
	if name == "" {
		return nil, fmt.Errorf("%s: cannot save a run that fails with %s: delete some of the %d files with that ID",
			s.dir, run.Result.ID(), filesPerIDMax)
	}
	session := NewSession(s.adapter)
	defer session.Close()
	run.File.Locate(session)
	run.File.Build = p.Build
	run.File.Comment = s.comment(session, run.File, &run.Result)

	f := &Finding{
		Commit: p.Commit, ReplayFile: name, Replay: StillFails, Note: "found while checking an earlier finding",
	}
	f.addViolations(run.Result.Violations)
	f.setExample(&run.Result)
	return f, run.File.Save(filepath.Join(s.dir, name))
}

// ensureFile returns the name of a replay file that reproduces failure r, saving one if necessary. It returns "" if r
// is not [Reproducible] or the directory already contains filesPerIDMax files with r's ID.
//
// File names are derived from the failure ID, so a failure has the same file name in every directory. If the name is
// taken by an older file that now passes, the new file gets a numeric suffix. We keep the older file because it may be
// the only regression test for a different bug with the same ID.
func (s *Store) ensureFile(r *sim.Result) (name string, err error) {
	if name, ok := s.files[r.ID()]; ok {
		return name, nil
	}
	if !Reproducible(r) {
		return "", nil
	}

	if name = s.newFileName(r); name == "" {
		return "", nil
	}
	return name, s.saveSeed(filepath.Join(s.dir, name), r)
}

// newFileName registers and returns an unused file name for failure r. It returns "" if all names are taken.
func (s *Store) newFileName(r *sim.Result) (name string) {
	stem := fmt.Sprintf("%s-%08x", r.Property, crc32.ChecksumIEEE([]byte(r.ID())))
	name = stem + replayExt
	for number := 2; exists(filepath.Join(s.dir, name)); number++ {
		if number > filesPerIDMax {
			return ""
		}
		name = fmt.Sprintf("%s-%d%s", stem, number, replayExt)
	}
	s.files[r.ID()] = name
	return name
}

// saveSeed saves a seed-only replay file for r. This is cheap and preserves the finding if the sweep is killed.
func (s *Store) saveSeed(path string, r *sim.Result) error {
	file := replay.OfSeed(r)
	file.Build = s.current.Build
	return file.Save(path)
}

// isReplaceable reports whether the Store may write a new replay file at path. This is allowed if the file is missing
// or contains only a seed. isReplaceable returns false if path is empty, which means that the finding has no file.
func isReplaceable(path string) bool {
	if path == "" {
		return false
	}
	file, err := replay.Load(path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return file.Seeded
}

// saveShrunk shrinks the finding's example run and saves the result in the finding's replay file. It does nothing if
// the file must not be overwritten; see [isReplaceable].
//
// If ctx is cancelled, saveShrunk saves only the seed so that a later sweep can try again. Saving a partially shrunk
// run would prevent a retry, because the Store never overwrites a file that contains draws.
func (s *Store) saveShrunk(ctx context.Context, f *Finding) error {
	if !isReplaceable(f.ReplayFile) {
		return nil
	}
	// Save the seed first, as a fallback in case a later step fails.
	if err := s.saveSeed(f.ReplayFile, &f.Example); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return nil
	}

	session := NewSession(s.adapter)
	defer session.Close()
	file, res, err := replay.Record(session, f.Example.Seed, ConfigOf(&f.Example))
	if err != nil {
		return err
	}
	if res.ID() != f.ID { // A nondeterministic client may not fail the same way twice.
		return nil
	}

	// Some runs, such as crashes, cannot be shrunk. Save the full recording instead, if it is small enough.
	short, end, err := session.Shrink(ctx, file)
	switch {
	case err == nil && isSmall(short):
		file, res, _ = short.Replay(session, sim.Config{}) // The comment must describe the shrunk run.
	case !isSmall(file):
		file = replay.OfSeed(&res)
	}
	if ctx.Err() != nil {
		return nil
	}

	file.Locate(session)
	file.Build = s.current.Build
	file.Comment = s.comment(session, file, &res)
	if note := end.Note(1); note != "" {
		file.Comment += note + "\n"
	}
	return file.Save(f.ReplayFile)
}

// isSmall reports whether f is small enough to be saved with its draws.
func isSmall(f *replay.File) bool { return len(f.Text()) <= savedBytesMax }
