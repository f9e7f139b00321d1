package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"
	"golang.org/x/sync/errgroup"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/tool/replay"
)

const (
	compactOnOpenBytes = 1 << 20  // OpenStore compacts a log larger than this
	compactEveryBytes  = 16 << 20 // a Store compacts its log after appending this much
)

// A Store checkpoints sweeps in a directory, which holds a log (see [ChunkFile]) and a replay file for each finding. If
// a sweep is killed, only its unfinished chunks are lost and the next sweep resumes where it left off. This is not
// guaranteed on Windows, where log compaction is not atomic.
//
// Replay files act as regression tests, like the corpus of go test -fuzz. Every sweep starts by replaying them, and a
// finding counts as a failure until its file passes; see [Session.Replay].
//
// A new replay file contains only a seed, which the Store replaces whenever it finds a simpler example. At the end of
// the sweep, the Store shrinks the run and saves its draws in the file. After that, the file is never modified. A Store
// never removes replay files.
//
// To run a sweep with a Store:
//
//  1. Call [Store.Begin] to obtain Options.Skip.
//  2. Call [Run] with [Store.AddChunk] as Options.Chunk.
//  3. Call [Store.MarkComplete], unless the sweep stopped early.
//  4. Call [Store.End].
//
// A Store is not safe for concurrent use.
type Store struct {
	Results
	dir     string
	adapter *adapter.Adapter
	comment CommentFunc
	lock    *flock.Flock
	files   map[string]string // maps each failure ID to a replay file that reproduces it on this build

	logName string
	log     logFile
	written int   // bytes appended since the last compaction
	err     error // first write error; the log may now end in a torn line, so nothing more is appended
}

// A CommentFunc returns the comment for a replay file, given the result of its run. It must be safe for concurrent use.
// Most callers use report.Comment.
type CommentFunc func(*Session, *replay.File, *sim.Result) string

// logFile is the subset of [os.File] used for the log. It lets tests inject faults.
type logFile interface {
	io.WriteCloser
	Sync() error
	Stat() (fs.FileInfo, error)
}

// OpenStore opens and locks dir, creating it if necessary. If another process holds the lock, the error identifies that
// process. The Store uses the adapter to record and replay findings; nil selects this module's client core. The comment
// function generates the comment at the top of each replay file.
func OpenStore(dir string, a *adapter.Adapter, comment CommentFunc) (*Store, error) {
	s := &Store{
		dir:     dir,
		adapter: a,
		comment: comment,
		files:   map[string]string{},
		lock:    flock.New(filepath.Join(dir, "lock")),
		logName: filepath.Join(dir, ChunkFile),
	}
	err := s.lockDir()
	if err == nil {
		err = s.load()
	}
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	return s, nil
}

// lockDir locks the directory and leaves a note that tells other processes who holds the lock.
func (s *Store) lockDir() error {
	if err := os.MkdirAll(s.dir, 0o777); err != nil {
		return err
	}
	locked, err := s.lock.TryLock()
	if err != nil {
		return err
	}

	note := filepath.Join(s.dir, "holder")
	if !locked {
		holder, _ := os.ReadFile(note)
		return fmt.Errorf("%s is in use by %s", s.dir, holder)
	}
	host, _ := os.Hostname()
	holder := fmt.Appendf(nil, "process %d on %s, since %s", os.Getpid(), host, time.Now().Format(time.DateTime))
	return os.WriteFile(note, holder, 0o666)
}

// load opens and reads the log. It also cleans up after a crash by removing a torn last line and any temporary files.
func (s *Store) load() error {
	if info, err := os.Stat(s.logName); err == nil && info.Size() > compactOnOpenBytes {
		if err := compact(s.logName); err != nil {
			return err
		}
	}
	if err := s.openLog(); err != nil {
		return err
	}

	size, err := readLog(s.logName, func(e entry) { s.apply(s.dir, e) })
	if err == nil {
		err = os.Truncate(s.logName, size)
	}
	if err != nil {
		return errors.Join(err, s.log.Close())
	}

	// Package renameio names its temporary files ".NAME" followed by a number, where NAME is the file being replaced.
	for _, target := range []string{"*" + replayExt, ChunkFile} {
		temporary, _ := filepath.Glob(filepath.Join(s.dir, "."+target+"[0-9]*"))
		for _, name := range temporary {
			os.Remove(name)
		}
	}

	// Sync the directory, where supported, so that a newly created log survives a crash.
	if d, err := os.Open(s.dir); err == nil {
		_ = d.Sync()
		d.Close()
	}
	return nil
}

func (s *Store) openLog() (err error) {
	s.log, err = os.OpenFile(s.logName, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	return err
}

// Begin starts a sweep. It replays the files in the directory, logs the plan, and returns the seeds that the sweep
// should skip because they already ran with the same Spec on this build. If newSeeds is true, seeds that ran on other
// builds are skipped too.
//
// Each directory tracks a single client. Begin returns an error if the directory holds another client's results.
func (s *Store) Begin(p Plan, newSeeds bool) (skip Ranges, err error) {
	if last := s.current.Spec; last != (sim.Spec{}) && last.OnlyClient() != p.OnlyClient() {
		return nil, fmt.Errorf("%s holds results for client %q; use another directory", s.dir, last.ClientName())
	}

	// Replay the files first, because logging the plan discards the previous sweep's replay outcomes. Replaying can be
	// slow, and we don't want the outcomes to be missing in the meantime.
	entries := []entry{{Plan: &p, At: time.Now().UTC()}}
	replayed, err := s.runFiles(&p)
	if err != nil {
		return nil, err
	}
	for _, f := range replayed {
		entries = append(entries, entry{Replayed: f})
	}
	for _, e := range entries {
		if err := s.append(e); err != nil {
			return nil, err
		}
	}

	for _, t := range s.totals {
		onThisBuild := t.Spec == p.Spec && t.Build == p.Build
		onAnyBuild := ignoreKnown(t.Spec) == ignoreKnown(p.Spec)
		if onThisBuild || newSeeds && onAnyBuild {
			skip.add(t.done...)
		}
	}
	return skip, nil
}

// AddChunk durably logs c and then adds it to the results. It also saves a replay file for each new finding, although
// the file may contain only a seed until [Store.End] is called.
func (s *Store) AddChunk(c *Chunk) (err error) {
	if err := s.checkPresent(); err != nil { // Do not write to a directory that another sweep may now own.
		return err
	}
	defer func() {
		if err != nil { // If the directory was removed in the meantime, report that instead.
			err = cmp.Or(s.checkPresent(), err)
		}
	}()

	logged := *c
	logged.Findings = slices.Clone(c.Findings)
	for i := range logged.Findings {
		f := &logged.Findings[i]
		if f.ReplayFile, err = s.ensureFile(&f.Example); err != nil {
			return err
		}
	}
	if err := s.append(entry{Chunk: &logged}); err != nil {
		return err
	}
	return s.saveBetterSeeds(c)
}

// saveBetterSeeds updates a finding's replay file if chunk c contains a simpler example of that finding. The chunk must
// already be logged.
//
// A report describes the simplest example of each finding and links to the replay file, so the file should contain the
// same run. [Store.End] also updates the file, but the sweep may be killed before then.
func (s *Store) saveBetterSeeds(c *Chunk) (err error) {
	for _, best := range s.totalOf(c).Findings {
		isBest := func(f Finding) bool { return f.ID == best.ID && f.Example.Seed == best.Example.Seed }
		if slices.ContainsFunc(c.Findings, isBest) && isReplaceable(best.ReplayFile) {
			err = errors.Join(err, s.saveSeed(best.ReplayFile, &best.Example))
		}
	}
	return err
}

// MarkComplete logs that the sweep ended normally: it either ran all its seeds or reached its time limit.
// [Results.Unfinished] reports the sweep as unfinished until MarkComplete is called.
func (s *Store) MarkComplete() error { return s.append(entry{Complete: true}) }

// End finishes a sweep by shrinking its findings and replacing their seed-only replay files with the shrunk runs. The
// workers argument limits how many findings are shrunk concurrently. If ctx is cancelled, End skips the remaining
// findings. A later sweep will shrink them if it reports the same failures.
func (s *Store) End(ctx context.Context, workers int) error {
	var g errgroup.Group
	g.SetLimit(max(1, workers))
	for _, f := range s.withoutAccepted(*s.Total(&s.current)).Findings {
		g.Go(func() error { return s.saveShrunk(ctx, &f) })
	}
	err := g.Wait()
	return cmp.Or(s.checkPresent(), err)
}

// checkPresent returns an error if the open log is no longer in the directory. On Unix, writes to a removed file still
// succeed, so nothing else would reveal the loss.
func (s *Store) checkPresent() error {
	open, err := s.log.Stat()
	if err != nil {
		return cmp.Or(s.err, err)
	}
	named, err := os.Stat(s.logName)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(open, named) {
		return fmt.Errorf("%s was removed or replaced during the sweep, so the results are not saved", s.logName)
	}
	return err
}

// append writes e to the log, syncs the log, and then applies e to the results.
func (s *Store) append(e entry) error {
	line := e.encode()
	if s.err == nil {
		_, s.err = s.log.Write(line)
	}
	if s.err == nil {
		s.err = s.log.Sync()
	}
	if s.err == nil {
		s.err = s.checkPresent()
	}
	if s.err != nil {
		return s.err
	}
	s.apply(s.dir, e)

	s.written += len(line)
	if s.written >= compactEveryBytes {
		s.written = 0
		s.err = errors.Join(s.log.Close(), compact(s.logName), s.openLog())
	}
	return s.err
}

// Close closes the log and unlocks the directory.
func (s *Store) Close() error { return errors.Join(s.log.Close(), s.lock.Close()) }
