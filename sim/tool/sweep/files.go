package sweep

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

const replayExt = ".replay"

// A CommentFunc returns the comment for a replay file, given the result of its run. It must be safe for concurrent use.
// Most callers use report.Comment.
type CommentFunc func(*session.Session, *replay.File, *sim.Result) (string, error)

// A savedFile is a replay file that reproduces a failure.
type savedFile struct {
	name     string
	known    spec.Known  // see Finding.ReplayKnown
	run      *sim.Result // see Finding.Recorded; nil if the file holds the run of one of this sweep's seeds
	seedOnly bool

	awaitsDraws bool // this sweep saved the seed, and has yet to try a recording
}

// replay runs every replay file in the directory and saves the outcomes in the Result. Any other failure that turns up
// along the way gets its own finding and replay file. If ctx is done, replay skips the remaining files.
func (s *store) replay(ctx context.Context) error {
	if s == nil {
		return nil
	}
	entries, err := os.ReadDir(s.path("."))
	if err != nil {
		return err
	}
	var others []otherFailure
	var stopped error
	s.result.Replayed = nil
	for _, e := range entries {
		if !isReplayFile(e) || ctx.Err() != nil || stopped != nil {
			continue
		}
		f, found, err := s.runFile(e.Name())
		if err == nil || f.Fails() {
			s.result.Replayed = append(s.result.Replayed, f)
		}
		for _, run := range found {
			others = append(others, otherFailure{run, e.Name()})
		}
		stopped = cmp.Or(limitInFile(err, s.path(e.Name())), s.save())
	}

	for _, other := range others {
		if _, hasFile := s.files[other.Result.ID()]; !hasFile {
			stopped = cmp.Or(stopped, limitInFile(s.saveOther(other), s.path(other.foundIn)))
		}
	}
	// A continued sweep may have been killed before it saved a file. Only a complete replay shows which are missing.
	if stopped == nil && ctx.Err() == nil {
		stopped = s.saveFindings()
	}
	return cmp.Or(stopped, s.save())
}

// isReplayFile reports whether a sweep runs the given entry of its directory. It skips hidden files, such as an
// editor's lock file.
func isReplayFile(e fs.DirEntry) bool {
	return filepath.Ext(e.Name()) == replayExt && !strings.HasPrefix(e.Name(), ".")
}

// runFile replays the named file. It returns the outcome as a Finding, along with any unrelated failures found during
// the replay. A file that still reproduces its failure is added to s.files, so that the sweep does not save a second
// file for the same failure. After an error, the results hold only the failures that were found until then.
func (s *store) runFile(name string) (f Finding, others []replay.Recording, err error) {
	f = Finding{ID: name, ReplayFile: name, Replay: session.Unreadable}
	f.Example.Verdict = sim.Unknown
	file, err := replay.Load(s.path(name))
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f, nil, nil
	}

	runner := s.session.Fresh()
	defer runner.Close()
	r, err := runner.Replay(file, false)
	if err != nil && !r.State.Fails() {
		return f, r.Others, err
	}
	f.Replay, f.Note, f.ReplayKnown = r.State, r.Why, r.Result.Known
	if r.Fuzzed { // We do not know which known violations the fuzzed runs hit, so keep the whole list.
		f.ReplayKnown = runner.Known
	}
	switch err := session.Untestable(&r.Result); {
	case err != nil:
		f.Replay, f.Note = session.Unreadable, s.path(name)+": "+err.Error()
		return f, nil, nil
	case r.State == session.Unreadable:
		f.Note = s.path(name) + ": " + r.Why + "; move it to the directory for that client"
		f.Example.Spec = file.Spec
		return f, nil, nil
	case !r.State.Fails():
		// Use the recorded failure as the example, since a passing result would not show what was fixed.
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case file.Expects(r.Result):
		isOwn := slices.Contains(s.result.Written, name)
		saved := savedFile{name: name, known: f.ReplayKnown, seedOnly: file.Seeded, awaitsDraws: isOwn && file.Seeded}
		if !isOwn {
			saved.run = abridge(r.Result)
		}
		s.files[r.Result.ID()] = saved
	}
	f.SeedOnly = file.Seeded
	f.setExample(&r.Result)
	if r.Result.Verdict == sim.Pass { // A passing run has no failure ID, so identify the finding by its file.
		f.ID = name
	}
	return f, r.Others, err
}

// An otherFailure is one of the [session.Replayed.Others] of the named replay file.
type otherFailure struct {
	replay.Recording
	foundIn string
}

// saveOther adds a finding for a failure that was found while checking an earlier finding, and saves its run.
func (s *store) saveOther(other otherFailure) (err error) {
	f := Finding{ReplayFile: other.foundIn, ReplayKnown: s.session.Known, Replay: session.FailsDifferently}
	f.Note = "found while checking an earlier finding"
	f.setExample(&other.Result)

	// A fuzzed run has no seed. Without a recording that fails like it, only the earlier file leads to the failure.
	if other.File.Expects(other.Result) {
		name := s.newFileName(&other.Result)
		runner := s.recorder.Fresh()
		defer runner.Close()
		if err = s.saveRun(runner, name, other.Recording, ""); err == nil {
			f.ReplayFile, f.ReplayKnown, f.Replay = name, other.Result.Known, session.StillFails
			f.SeedOnly = other.File.Seeded
			s.files[f.ID] = savedFile{name: name, known: f.ReplayKnown, run: abridge(other.Result), seedOnly: f.SeedOnly}
		}
	}
	s.result.Replayed = append(s.result.Replayed, f)
	return err
}

// saveFindings makes sure that a replay file reproduces each of the seeds' findings, and stores its name in the
// finding. A finding gets no file if it is a limit or is not [session.Reproducible].
//
// Every new file first gets its seed, which needs no run, because the sweep may be stopped during a recording.
func (s *store) saveFindings() error {
	// Copy the findings before editing them, because the scheduler's running total shares the slice.
	s.result.Findings = slices.Clone(s.result.Findings)
	findings := s.result.Findings
	for i := range findings {
		f := &findings[i]
		if s.link(f); f.ReplayFile != "" || f.IsLimit() || !session.Reproducible(&f.Example) {
			continue
		}
		if err := s.saveSeed(f); err != nil {
			return err
		}
	}
	for i, f := range findings {
		if f.ReplayFile == "" || !s.files[f.ID].awaitsDraws {
			continue
		}
		if err := s.saveDraws(&findings[i]); err != nil {
			return limitInSeeds(err, f.seeds())
		}
	}
	return nil
}

// link describes in f the file that reproduces it. If there is no such file, f.ReplayFile becomes empty.
func (s *store) link(f *Finding) {
	saved := s.files[f.ID]
	if !exists(s.path(saved.name)) {
		saved = savedFile{}
	}
	f.ReplayFile, f.ReplayKnown, f.Recorded, f.SeedOnly = saved.name, saved.known, saved.run, saved.seedOnly
	f.Shrunk, f.ShrinkNote = false, ""
}

// saveSeed saves the seed of f's example in a new file.
func (s *store) saveSeed(f *Finding) error {
	name, run := s.newFileName(&f.Example), replay.Recording{Result: f.Example, File: replay.OfSeed(&f.Example)}
	if err := s.saveRun(s.recorder, name, run, "the sweep stopped before it recorded the run"+onlyItsSeed); err != nil {
		return err
	}
	s.files[f.ID] = savedFile{name: name, known: f.Example.Known, seedOnly: true, awaitsDraws: true}
	s.link(f)
	if !slices.Contains(s.result.Written, name) {
		s.result.Written = append(s.result.Written, name)
	}
	return s.save()
}

// saveDraws replaces the seed in f's file with a recording of f's example.
func (s *store) saveDraws(f *Finding) error {
	runner := sessionFor(s.recorder, f)
	defer runner.Close()
	run, note, err := recordExample(runner, f)
	if err != nil {
		return err
	}
	if err := s.saveRun(runner, f.ReplayFile, run, note); err != nil {
		return err
	}
	s.files[f.ID] = savedFile{name: f.ReplayFile, known: run.Result.Known, seedOnly: run.File.Seeded}
	s.link(f)
	return s.save()
}

// sessionFor returns a fresh copy of a session, for the runs of f's example. The caller must close it.
func sessionFor(template *session.Session, f *Finding) *session.Session {
	runner := template.Fresh()
	// Use only the example's known entries, as its seed's command does, so that the command shrinks to the same run.
	runner.Known = f.Example.Known
	return runner
}

const onlyItsSeed = ", so the file stores only its seed, which is valid only for this code"

// recordExample records f's example. If the file can hold only the seed, the note says why.
func recordExample(runner *session.Session, f *Finding) (run replay.Recording, note string, err error) {
	run.File, run.Result, err = replay.Record(runner, f.Example.Seed, session.ConfigOf(&f.Example))
	switch {
	case err != nil:
		return run, "", err
	case run.Result.ID() != f.ID:
		note = "the recording ended with " + run.Result.ID() + onlyItsSeed
		run.File, run.Result = replay.OfSeed(&f.Example), f.Example
	case run.File.Seeded:
		note = "the run is too long to record" + onlyItsSeed
	}
	return run, note, nil
}

// newFileName returns an unused file name for failure r.
//
// File names are derived from the failure ID, so a failure has the same file name in every directory. If the name is
// taken by an older file that now passes, the new file gets a numeric suffix. We keep the older file because it may be
// the only regression test for a different bug with the same ID.
func (s *store) newFileName(r *sim.Result) (name string) {
	stem := fmt.Sprintf("%s-%08x", r.Property, crc32.ChecksumIEEE([]byte(r.ID())))
	name = stem + replayExt
	for number := 2; exists(s.path(name)); number++ {
		name = fmt.Sprintf("%s-%d%s", stem, number, replayExt)
	}
	return name
}

func (s *store) path(name string) string { return filepath.Join(s.result.Dir, name) }

// shrink replaces the replay files that this sweep wrote with shrunk runs, working on up to the given number of
// findings concurrently. Call it once the sweep has run all its seeds. If ctx is done, the remaining files stay as they
// are. For progress, see [Watcher.Shrunk].
func (s *store) shrink(ctx context.Context, workers int, progress func(done, total int)) error {
	if s == nil {
		return nil
	}
	if err := s.save(); err != nil { // Save the seeds' results first, because shrinking can take minutes.
		return err
	}
	var findings []*Finding
	for i, f := range s.result.Findings {
		if slices.Contains(s.result.Written, f.ReplayFile) {
			findings = append(findings, &s.result.Findings[i])
		}
	}

	var mu sync.Mutex
	done := 0
	progress(done, len(findings))
	var g errgroup.Group
	g.SetLimit(max(1, workers))
	for _, f := range findings {
		g.Go(func() error {
			seeds := f.seeds()
			err := s.saveShrunk(ctx, f)
			mu.Lock()
			defer mu.Unlock()
			done++
			progress(done, len(findings))
			return limitInSeeds(err, seeds)
		})
	}
	return g.Wait()
}

// saveShrunk shrinks f's example, which may be simpler than the one that was first saved. The result replaces f's
// replay file, unless it is longer or has no draws.
func (s *store) saveShrunk(ctx context.Context, f *Finding) error {
	old, err := replay.Load(s.path(f.ReplayFile))
	if err != nil || ctx.Err() != nil { // If the user has deleted or damaged the file, leave it that way.
		return nil
	}
	runner := sessionFor(s.session, f)
	defer runner.Close()

	// Some runs, such as crashes, cannot be shrunk. Their recording may still be shorter than the file.
	run, end, err := runner.ShrinkSeed(ctx, &f.Example)
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil: // Shrinking was interrupted, so the finding's --shrink command would not arrive at this run.
		return nil
	case run.Result.ID() != f.ID: // The seed no longer fails the same way, so the client is nondeterministic.
		return nil
	case run.File.Seeded, run.File.Step > old.Step:
		return nil
	}

	if err := s.saveRun(runner, f.ReplayFile, run, end.Note(1)); err != nil {
		return err
	}
	f.ReplayKnown, f.SeedOnly = run.Result.Known, false
	if end != "" {
		f.Recorded, f.Shrunk, f.ShrinkNote = abridge(run.Result), true, end.Note(1)
	}
	return nil
}

// saveRun saves a recorded run under the given name. The note, if any, ends the file's comment.
func (s *store) saveRun(runner *session.Session, name string, run replay.Recording, note string) error {
	if err := run.File.Locate(runner); err != nil {
		return err
	}
	comment, err := s.comment(runner, run.File, &run.Result)
	if err != nil {
		return err
	}
	run.File.Build, run.File.Comment = s.result.Build, comment+note
	return s.whileLocked(func() error { return run.File.Save(s.path(name)) })
}
