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
	"strings"

	"ticketing/sim"
	"ticketing/sim/replay"
)

const (
	replayExt   = ".replay"
	archivedExt = ".archived" // of a replay file that sweeps no longer run

	savedDrawsMax = 50_000 // about 1 MB; a longer run is saved as its seed

	// archiveHits is the number of times that the clean seeds would have hit a stale finding, at its former rate,
	// before it is archived. A bug that is still there escapes them once in 20,000 times.
	archiveHits = 10
)

// replayFileName returns the path of the replay file of a failure. An ID has the same file name in every directory.
func replayFileName(dir string, r *sim.Result) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%08x%s", r.Property, crc32.ChecksumIEEE([]byte(r.ID())), replayExt))
}

// replayFile runs a replay file in the directory, and returns its outcome as the log has it.
func (s *Store) replayFile(name, commit string) *Finding {
	f := &Finding{ID: name, Commit: commit, ReplayFile: name, Replay: Unreadable}
	path := filepath.Join(s.dir, name)
	file, err := replay.Load(path)
	if err != nil {
		f.Note = err.Error()
		f.Example.Verdict = sim.Unknown
		return f
	}

	session := NewSession(s.adapter) // No file may depend on what has run before it.
	defer session.Close()
	r := session.Replay(file, sim.Config{})
	s.failing[path] = r.State == StillFails
	if !r.State.Fails() {
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	}
	f.setExample(&r.Result)
	f.ID, f.Replay, f.Note = cmp.Or(file.ID(), name), r.State, r.Why
	return f
}

// saveSeeds gives a file to each finding that has none that fails. The file only names a seed, which costs no time and
// keeps the finding if the sweep is killed.
func (s *Store) saveSeeds(findings []Finding) error {
	for _, f := range findings {
		name := replayFileName(s.dir, &f.Example)
		if s.failing[name] || !Reproducible(&f.Example) {
			continue
		}
		// The old file may be that of another bug with the same ID.
		if _, err := archive(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		file := replay.OfSeed(&f.Example)
		file.Build = s.current.Build
		if err := file.Save(name); err != nil {
			return err
		}
		s.failing[name] = true
	}
	return nil
}

// saveShrunk replaces the file of f with its shrunk example, unless the file is shrunk already.
func (s *Store) saveShrunk(ctx context.Context, f *Finding) error {
	if !Reproducible(&f.Example) {
		return nil
	}
	old, err := replay.Load(f.ReplayFile)
	if err != nil || old.Shrunk {
		return err
	}

	session := NewSession(s.adapter)
	defer session.Close()
	file, res, err := replay.Record(session, f.Example.Seed, ConfigOf(&f.Example))
	if err != nil || res.ID() != f.ID { // Runs that have differed need not differ again.
		return err
	}
	if short, _, err := session.Shrink(ctx, file); err == nil && len(short.Draws) <= savedDrawsMax {
		file, res, _ = short.Replay(session, sim.Config{})
	} else if len(file.Draws) > savedDrawsMax {
		file = replay.OfSeed(&res)
	}

	file.Build = s.current.Build
	file.Shrunk = ctx.Err() == nil && !file.Seeded
	file.Comment = s.comment(session, file, &res)
	return file.Save(f.ReplayFile)
}

// archiveStale archives each stale finding for which enough clean seeds have run, and logs how far the others are.
func (s *Store) archiveStale() (err error) {
	stale := slices.DeleteFunc(slices.Clone(s.replayed), func(f Finding) bool {
		return f.Replay != Diverged || s.failing[f.ReplayFile]
	})
	for _, f := range stale {
		clean, needed := s.cleanSeeds(f.ID)
		if needed == 0 {
			continue // No sweep here has hit it: somebody has put the file there.
		}
		f.Note = fmt.Sprintf("%d of the %d clean seeds that archive it have run", min(clean, needed), needed)
		if clean >= needed {
			if f.ReplayFile, err = archive(f.ReplayFile); err != nil {
				return err
			}
		}
		f.ReplayFile = filepath.Base(f.ReplayFile)
		if err := s.append(entry{Replayed: &f}); err != nil {
			return err
		}
	}
	return nil
}

// cleanSeeds returns the number of seeds that clean sweeps have run since the last sweep with the same settings that
// hit a finding, and the number that archives it. Both are 0 if no sweep has hit it.
func (s *Store) cleanSeeds(id string) (clean, needed uint64) {
	for i, hit := range slices.Backward(s.totals) {
		j := slices.IndexFunc(hit.Findings, func(f Finding) bool { return f.ID == id })
		if j < 0 {
			continue
		}

		var seeds Ranges
		for _, t := range s.totals[i+1:] {
			// Another failure may hide this one, because a run counts under its first.
			if ignoreKnown(t.Spec) == ignoreKnown(hit.Spec) && s.withKnown(*t).Failed() == 0 {
				seeds.add(t.done...)
			}
		}
		return seeds.Seeds(), archiveHits * hit.Seeds / hit.Findings[j].Runs
	}
	return 0, 0
}

// archive renames a replay file so that sweeps ignore it. The new name includes a checksum, so it replaces no other.
func archive(name string) (archived string, err error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	archived = fmt.Sprintf("%s.%08x%s", strings.TrimSuffix(name, replayExt), crc32.ChecksumIEEE(text), archivedExt)
	return archived, os.Rename(name, archived)
}
