package sweep

import (
	"context"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

const replayExt = ".replay"

// A savedFile is a replay file that reproduces a failure.
type savedFile struct {
	name     string
	known    spec.Known  // see Finding.ReplayKnown
	run      *sim.Result // see Finding.Recorded; nil if the file holds the run of one of this sweep's seeds
	seedOnly bool
	seed     uint64   // the seed in a file without draws
	tried    []uint64 // the seeds whose recordings could not give the file any draws
}

// saveFindings makes sure that a replay file reproduces each failure of the seeds, and stores its name in the finding.
// A finding gets no file if it is a limit or is not [session.Reproducible].
//
// Every new file first gets its seed, which needs no run, because the sweep may be stopped during a recording.
func (s *store) saveFindings() error {
	if err := s.removeDisproved(); err != nil {
		return err
	}
	// Copy the findings before editing them, because the scheduler's running total shares the slices.
	r := s.result
	r.Findings, r.Unconfirmed = slices.Clone(r.Findings), slices.Clone(r.Unconfirmed)
	var failures []*Finding
	for _, findings := range [][]Finding{r.Findings, r.Unconfirmed} {
		for i := range findings {
			failures = append(failures, &findings[i])
		}
	}

	for _, f := range failures {
		if s.link(f); f.ReplayFile != "" || f.IsLimit() || !session.Reproducible(&f.Example) {
			continue
		}
		if err := s.saveSeed(f); err != nil {
			return err
		}
	}
	for _, f := range failures {
		s.link(f)
		isOwn := slices.Contains(r.Written, f.ReplayFile)
		if !f.SeedOnly || !isOwn || slices.Contains(s.files[f.ID].tried, f.Example.Seed) {
			continue
		}
		if err := s.saveDraws(f); err != nil {
			return limitInSeeds(err, f.seeds())
		}
	}
	return nil
}

// removeDisproved removes the files that hold only the seed of an unconfirmed failure, if that seed has since been
// counted with another ID. Such a file would pass.
func (s *store) removeDisproved() error {
	r := s.result
	for id, saved := range s.files {
		if !saved.seedOnly || !slices.Contains(r.Written, saved.name) || hasID(r.Failures(), id) {
			continue
		}
		if err := s.whileLocked(func() error { return output.Remove(s.path(saved.name)) }); err != nil {
			return err
		}
		delete(s.files, id)
		r.Written = slices.DeleteFunc(r.Written, func(name string) bool { return name == saved.name })
		r.Replayed = slices.DeleteFunc(r.Replayed, func(f Finding) bool { return f.ReplayFile == saved.name && !f.Fails() })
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
	// Claim the name first. If the sweep were killed in between, its continuation would take the file for another's.
	name, file := s.newFileName(&f.Example), replay.OfSeed(&f.Example)
	if !slices.Contains(s.result.Written, name) {
		s.result.Written = append(s.result.Written, name)
	}
	f.ReplayFile, f.ReplayKnown, f.SeedOnly = name, f.Example.Known, true
	if err := s.save(); err != nil {
		return err
	}
	s.files[f.ID] = savedFile{name: name, known: f.Example.Known, seedOnly: true, seed: f.Example.Seed}
	file.Comment = timeline.LogText(&f.Example) + timeline.Describe(&f.Example) +
		"the sweep stopped before it recorded the run" + session.OnlyItsSeed
	return s.saveFile(name, file)
}

// saveDraws replaces the seed in f's file with a recording of f's example. If the run is too long to record, or does
// not fail in the same way, the file still holds only a seed, and says why.
func (s *store) saveDraws(f *Finding) error {
	run, err := s.record(context.Background(), s.recorder, f.ReplayFile, session.Request{Seen: session.Seen(&f.Example)})
	if err != nil {
		return err
	}
	saved := s.files[f.ID]
	saved.tried = append(saved.tried, f.Example.Seed)
	s.files[f.ID] = saved
	if run.Result.ID() != f.ID || run.Timeline.IsBare && f.Example.Seed != saved.seed { // The file is at least as good.
		return nil
	}

	if err := s.saveFile(f.ReplayFile, run.File); err != nil {
		return err
	}
	saved.known, saved.seedOnly, saved.seed = run.Result.Known, run.File.Seeded, run.File.Seed
	s.files[f.ID] = saved
	s.link(f)
	return s.save()
}

// record investigates r.Seen, a failure of the named file, in a fresh copy of a session, and completes its file. If
// that turns up a worse failure, record adds a finding for it. It is safe for concurrent use.
func (s *store) record(
	ctx context.Context, template *session.Session, name string, r session.Request,
) (session.Account, error) {
	runner := template.Fresh()
	defer runner.Close()
	// Use only the run's known entries, as its seed's command does, so that the command shrinks to the same run.
	runner.Known = r.Seen.Result.Known
	r.Record = true
	run, err := runner.Investigate(ctx, r)
	if session.IsWorse(&run.Result, &r.Seen.Result) {
		s.recording.Lock()
		defer s.recording.Unlock()
		s.addReplayed(s.otherFinding(&run.Result, name))
	}
	return run, err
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
// replay file, unless it has no draws, or the file holds the draws of a shorter run.
func (s *store) saveShrunk(ctx context.Context, f *Finding) error {
	old, err := replay.Load(s.path(f.ReplayFile))
	if err != nil || ctx.Err() != nil { // If the user has deleted or damaged the file, leave it that way.
		return nil
	}

	// Some runs, such as crashes, cannot be shrunk. Their recording may still be shorter than the file.
	run, err := s.record(ctx, s.session, f.ReplayFile, session.Request{Seen: session.Seen(&f.Example), Shrink: 1})
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil: // Shrinking was interrupted, so the finding's --shrink command would not arrive at this run.
		return nil
	case run.Result.ID() != f.ID, run.File.Seeded, !old.Seeded && run.File.Step > old.Step:
		return nil
	}

	if err := s.saveFile(f.ReplayFile, run.File); err != nil {
		return err
	}
	f.ReplayKnown, f.SeedOnly = run.Result.Known, false
	f.SetShrunk(&run)
	return nil
}

// saveFile saves a file that this sweep has recorded.
func (s *store) saveFile(name string, file *replay.File) error {
	file.Build = s.result.Build
	return s.whileLocked(func() error { return file.Save(s.path(name)) })
}
