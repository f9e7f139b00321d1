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

	savedBytesMax = 1 << 20 // a run with a larger file is saved as its seed
	filesPerIDMax = 16      // if a directory has so many files of one ID and none shows it, no more are saved
)

// runFile replays the named file in the directory for the sweep p. It returns the outcome as a Finding for the log, and
// any other failures that it came across. If the file still shows its failure, runFile also registers it in s.files, so
// that seeds which hit the same failure get no second file.
func (s *Store) runFile(name string, p *Plan) (f *Finding, others []Recording) {
	f = &Finding{ID: name, Commit: p.Commit, ReplayFile: name, Replay: Unreadable}
	f.Example.Verdict = sim.Unknown
	path := filepath.Join(s.dir, name)
	file, err := replay.Load(path)
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f, nil
	}

	session := NewSession(s.adapter) // No file may depend on what has run before it.
	defer session.Close()
	r := session.ReplayAccepting(p.Known, file, false)
	switch {
	case r.State == Unreadable:
		f.Note = path + ": " + r.Why + "; move it to the directory of that client"
		f.Example.Spec = file.Spec
		return f, nil
	case !r.State.Fails():
		// A run that passes does not say what has been fixed, so the example describes the failure that was recorded.
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case file.Expects(r.Result):
		s.files[r.Result.ID()] = name
	}
	f.setExample(&r.Result)
	// The finding keeps the recorded ID even if the file now fails differently. The file of a run that passed has no
	// ID, and goes by its name.
	f.ID = cmp.Or(file.ID(), name)
	f.Replay, f.Note = r.State, r.Why
	f.addViolations(r.Result.Violations)
	return f, r.Others
}

// runFiles replays all files in the directory for the sweep p, and returns their outcomes. Each new failure that it
// comes across becomes a finding with its own file.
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

// rerunSecondary runs a seed for each violation that earlier builds showed only after another failure, and returns the
// runs that still fail. Such a violation has no replay file, so it would be forgotten once the other failure is fixed.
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

// ensureFile returns the name of a file in the directory that shows the failure r, and saves one if there is none yet.
// It returns "" if r is not [Reproducible], or if the directory already has filesPerIDMax files with its ID.
//
// A file that has the ID of r and passes is left as it is, because it may be the only test of another bug with that ID.
// The new file then gets a number. Apart from that, an ID has the same file name in every directory.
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

// newFileName registers and returns an unused name for a file that shows the failure r, or "" if all are taken.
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

// saveSeed saves a file that only names the seed of r. That costs no time, and keeps the finding if the sweep is
// killed.
func (s *Store) saveSeed(path string, r *sim.Result) error {
	file := replay.OfSeed(r)
	file.Build = s.current.Build
	return file.Save(path)
}

// isReplaceable reports whether the Store may write the file of a finding: it holds only a seed, or has been deleted.
// path is empty for a finding that has no file.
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

// saveShrunk records the example of f, shrinks it and saves it in the file of f, if that [isReplaceable].
//
// A file with draws is never replaced, so a run that is only half shrunk would stay that way. If ctx ends the shrinking
// early, the file therefore keeps only the seed, and a later sweep shrinks it.
func (s *Store) saveShrunk(ctx context.Context, f *Finding) error {
	if !isReplaceable(f.ReplayFile) {
		return nil
	}
	// Save the seed first. It is what remains if any of the following steps gives up.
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
	if res.ID() != f.ID { // If the client is not deterministic, this run may not have the failure of the example.
		return nil
	}

	// It is no error if the run cannot be shrunk, as for a crash. The whole recording is then saved, if it fits.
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
