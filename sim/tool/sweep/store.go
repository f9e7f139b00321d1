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

// A Store checkpoints sweeps in a directory, which holds a log (see [ChunkFile]) and a replay file for each finding.
// A sweep that is killed loses only its unfinished chunks, and the next sweep resumes from there. The exception is
// Windows, where the occasional rewrite that compacts the log is not atomic.
//
// A finding is its replay file, as in go test -fuzz. Every sweep replays the files first: a finding fails for as
// long as its file does; see [Session.Replay]. A Store never removes a file, and never changes one
// that has draws. A file that holds only a seed is provisional: the Store replaces it with the seed of a better
// example, and in the end with the shrunk run.
//
// To run a sweep with a Store, call [Store.Begin] for Options.Skip, pass [Store.AddChunk] as Options.Chunk, call
// [Store.MarkComplete] unless the sweep has stopped early, and then call [Store.End].
//
// A Store is not safe for concurrent use.
type Store struct {
	Results
	dir     string
	adapter *adapter.Adapter
	comment CommentFunc
	lock    *flock.Flock
	files   map[string]string // by ID, the name of a replay file that shows that failure on this build

	logName string
	log     logFile
	written int   // bytes appended since the last compaction
	err     error // first write error; the log may now end in a torn line, so nothing more is appended
}

// A CommentFunc returns the comment for a replay file, given the result of its run. It must be safe for concurrent
// use. report.Comment is the usual one.
type CommentFunc func(*Session, *replay.File, *sim.Result) string

// logFile is the part of [os.File] into which tests inject faults.
type logFile interface {
	io.WriteCloser
	Sync() error
	Stat() (fs.FileInfo, error)
}

// OpenStore opens and locks dir, creating it if necessary. If another process holds the lock, the error names that
// process. The Store records and replays findings with the client a (nil for the core), and annotates their files
// with comment.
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

// load opens and reads the log. It removes what a crash can leave behind: a torn last line and temporary files.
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

	// To replace the file NAME atomically, package renameio writes ".NAME" followed by a number, and renames that.
	for _, target := range []string{"*" + replayExt, ChunkFile} {
		temporary, _ := filepath.Glob(filepath.Join(s.dir, "."+target+"[0-9]*"))
		for _, name := range temporary {
			os.Remove(name)
		}
	}

	// Make the directory entry of a new log durable, on systems that support it.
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

// Begin logs p and replays the files in the directory. It returns the seeds of the Spec that the sweep should skip:
// those that this build has run or, if newSeeds is set, that any build has run.
//
// A directory tracks the findings of one client, so Begin returns an error if it holds those of another.
func (s *Store) Begin(p Plan, newSeeds bool) (skip Ranges, err error) {
	if last := s.current.Spec; last != (sim.Spec{}) && last.OnlyClient() != p.OnlyClient() {
		return nil, fmt.Errorf("%s holds the results of the client %q; use another directory", s.dir, last.ClientName())
	}

	// Logging the plan discards outcomes of the previous sweep, and replaying the files can take long. So replay them
	// all first, and only then log the plan together with the new outcomes.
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

// AddChunk logs c and adds it to the results once it is durable. Each of its findings then has a replay file, which
// until [Store.End] may only name a seed.
func (s *Store) AddChunk(c *Chunk) (err error) {
	if err := s.checkPresent(); err != nil { // Another sweep may own the directory by now, so save no files there.
		return err
	}
	defer func() {
		if err != nil { // If the directory vanished in the meantime, that is the clearer message.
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

// saveBetterSeeds updates the file of each finding whose best example so far is in c, which has just been logged.
//
// A report describes the best example of a finding, and points to its file. The file was saved for the first example,
// and End replaces it with the best. If the sweep is killed before that, the file must still name the same seed as the
// report.
func (s *Store) saveBetterSeeds(c *Chunk) (err error) {
	for _, best := range s.totalOf(c).Findings {
		isBest := func(f Finding) bool { return f.ID == best.ID && f.Example.Seed == best.Example.Seed }
		if slices.ContainsFunc(c.Findings, isBest) && isReplaceable(best.ReplayFile) {
			err = errors.Join(err, s.saveSeed(best.ReplayFile, &best.Example))
		}
	}
	return err
}

// MarkComplete logs that the sweep has run out of seeds or time, and was not stopped early. Until then, it is
// [Results.Unfinished].
func (s *Store) MarkComplete() error { return s.append(entry{Complete: true}) }

// End is the last step of a sweep. It shrinks the example of each finding whose file holds only a seed, on up to
// workers goroutines, and saves the result in that file. Once ctx is done, the remaining files keep only their seeds,
// and the next sweep that has such a finding shrinks it.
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
