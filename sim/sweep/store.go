package sweep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"
	"golang.org/x/sync/errgroup"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/replay"
)

const (
	compactOnOpenBytes = 1 << 20  // OpenStore compacts a log larger than this
	compactEveryBytes  = 16 << 20 // a Store compacts its log after appending this much
)

// A Store checkpoints sweeps in a directory, which holds a log (see [ChunkFile]) and a replay file for each finding.
// A sweep that is killed loses only its unfinished chunks, and the next sweep resumes from there. The exception is
// Windows, where the occasional rewrite that compacts the log is not atomic.
//
// To run a sweep with a Store:
//
//  1. Call [Store.Begin] for Options.Skip and [Store.Tonight] for Options.Earlier.
//  2. Call [Run] with [Store.AddChunk] as Options.Chunk.
//  3. Call [Store.AddReplayFiles] to shrink the findings, then [Store.Close].
//
// A Store is not safe for concurrent use.
type Store struct {
	Results
	dir     string
	adapter *adapter.Adapter
	comment CommentFunc
	lock    *flock.Flock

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
}

// OpenStore opens and locks dir, creating it if necessary. If another process holds the lock, the error names that
// process. The Store records and replays findings with the client a (nil for the core), and annotates their files
// with comment.
func OpenStore(dir string, a *adapter.Adapter, comment CommentFunc) (*Store, error) {
	s := &Store{
		dir:     dir,
		adapter: a,
		comment: comment,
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

	size, err := readLog(s.logName, func(e entry, _ int64) { s.add(s.dir, e) })
	if err == nil {
		err = os.Truncate(s.logName, size)
	}
	if err != nil {
		return errors.Join(err, s.log.Close())
	}

	for _, target := range []string{"*.replay", ChunkFile} {
		temporary, _ := filepath.Glob(filepath.Join(s.dir, "."+target+"[0-9]*")) // renameio's naming scheme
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

// Begin rechecks the findings of earlier sweeps and logs their outcomes along with p. It returns the seeds of the
// Spec that the sweep should skip: those that this build has run or, if newSeeds is set, that any build has run.
//
// A directory tracks the findings of one client, so Begin returns an error if it holds those of another.
func (s *Store) Begin(p Plan, newSeeds bool) (skip Ranges, err error) {
	if last := s.current.spec; last != (sim.Spec{}) && last.OnlyClient() != p.OnlyClient() {
		return nil, fmt.Errorf("%s holds the results of the client %q; use another directory", s.dir, last.ClientName())
	}

	// Start times order the sweeps, so they must increase even if the clock does not.
	entries := []entry{{Plan: &p, Began: max(time.Now().Unix(), s.current.began+1)}}
	for _, f := range s.Findings() {
		e, err := s.recheck(&f, p.Known)
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{Replay: e})
	}
	for _, e := range entries {
		if err := s.append(e); err != nil {
			return nil, err
		}
	}

	for _, t := range s.totals {
		if t.Spec == p.Spec && t.build == p.build() || newSeeds && ignoreKnown(t.Spec) == ignoreKnown(p.Spec) {
			skip.add(t.done...)
		}
	}
	return skip, nil
}

// Tonight returns the findings of p's Spec in the current [Night]. Call it after Begin(p). Findings of earlier
// nights are left out: if they counted toward Options.FindingsMax, they would stop every sweep until they were fixed.
func (s *Store) Tonight(p Plan) []Finding {
	nights := s.nights()
	failures := nights[len(nights)-1].specs[ignoreKnown(p.Spec)].failures
	return slices.DeleteFunc(slices.Clone(s.Total(&p).Findings), func(f Finding) bool {
		return failures[f.Signature] == 0
	})
}

// AddChunk logs c and adds it to the results once it is durable. It also writes an unshrunk replay file for each
// finding that has none.
func (s *Store) AddChunk(c *Chunk) error {
	if err := s.append(entry{Chunk: c}); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // Skip shrinking, which would stall the sweep.
	return s.AddReplayFiles(ctx, s.totalOf(c).Findings, 1)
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
	if s.err != nil {
		return s.err
	}
	s.add(s.dir, e)

	s.written += len(line)
	if s.written >= compactEveryBytes {
		s.written = 0
		s.err = errors.Join(s.log.Close(), compact(s.logName), s.openLog())
	}
	return s.err
}

// AddReplayFiles shrinks the example of each finding and saves it as the finding's ReplayFile, on up to workers
// goroutines. Once ctx is done, it stops shrinking and writes only the files that do not exist yet. If an example
// does not reproduce, its ReplayFile is cleared.
func (s *Store) AddReplayFiles(ctx context.Context, findings []Finding, workers int) error {
	var g errgroup.Group
	g.SetLimit(max(1, workers))
	for i := range findings {
		g.Go(func() error { return s.addReplayFile(ctx, &findings[i]) })
	}
	return g.Wait()
}

func (s *Store) addReplayFile(ctx context.Context, f *Finding) error {
	// An existing file may be shorter than the result of an interrupted shrink.
	keepOld := func() bool { return ctx.Err() != nil && exists(f.ReplayFile) }
	if f.ReplayFile == "" || keepOld() {
		return nil
	}
	session := NewSession(s.adapter)
	defer session.Close()
	old, err := replay.Load(f.ReplayFile)
	if err == nil && old.Shrunk && old.Build == session.Build() &&
		old.Seed == f.Example.Seed && old.Spec == f.Example.Spec {
		return nil
	}

	file, res, err := replay.Record(session, f.Example.Seed, ConfigOf(&f.Example))
	if err != nil || res.Signature() != f.Signature {
		f.ReplayFile = ""
		return err
	}
	if short, _, err := session.Shrink(ctx, file); err == nil {
		file, res, _ = short.Replay(session, sim.Config{})
	}
	if keepOld() {
		return nil
	}

	file.Build = session.Build()
	file.Shrunk = ctx.Err() == nil
	file.Comment = s.comment(session, file, &res)
	return file.Save(f.ReplayFile)
}

// Close closes the log and unlocks the directory.
func (s *Store) Close() error { return errors.Join(s.log.Close(), s.lock.Close()) }
