package sweep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"

	"ticketing/sim"
	"ticketing/sim/replay"
)

// The files in the directory of a Store, beside the cases.
const (
	ChunkFile  = "chunks.jsonl" // a line for each plan and each chunk
	lockFile   = "lock"         // is locked by the process that writes
	holderFile = "holder"       // names that process
)

// Store is a directory that keeps the results of sweeps: a line for each chunk, and a case for each finding. A sweep
// that dies loses the chunks that are not complete, and the next one goes on from there. One process at a time has a
// Store.
type Store struct {
	Results
	dir       string
	newRunner func() *sim.Runner
	comment   CommentFunc
	lock      *flock.Flock
	chunks    file
	written   int   // bytes, since the file of chunks was condensed
	failed    error // of the first write that failed. The file may end with a torn line then, and nothing may follow it
}

// file is what a Store needs of an os.File.
type file interface {
	io.WriteCloser
	Sync() error
}

// OpenStore opens the directory of a Store, or makes it. If another process has it, the error names that process.
func OpenStore(dir string, newRunner func() *sim.Runner, comment CommentFunc) (*Store, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	s := &Store{dir: dir, newRunner: newRunner, comment: comment, lock: flock.New(filepath.Join(dir, lockFile))}
	holder := filepath.Join(dir, holderFile)
	locked, err := s.lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !locked {
		name, _ := os.ReadFile(holder)
		return nil, fmt.Errorf("%s is in use by %s", dir, name)
	}
	host, _ := os.Hostname()
	name := fmt.Sprintf("process %d on %s, since %s", os.Getpid(), host, time.Now().Format(time.DateTime))
	if err = os.WriteFile(holder, []byte(name), 0o666); err == nil {
		err = s.openChunks()
	}
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	return s, nil
}

// openChunks reads the file of chunks and cuts off a torn last line.
func (s *Store) openChunks() error {
	name := filepath.Join(s.dir, ChunkFile)
	if info, err := os.Stat(name); err == nil && info.Size() > condenseAbove {
		if err := condense(s.dir); err != nil {
			return err
		}
	}
	if err := s.openFile(); err != nil {
		return err
	}
	size, err := s.read(s.dir)
	if err == nil {
		err = os.Truncate(name, size)
	}
	if err != nil {
		return errors.Join(err, s.chunks.Close())
	}
	for _, pattern := range []string{".*.replay-*", "." + ChunkFile + "-*"} { // files that a dead process was writing
		parts, _ := filepath.Glob(filepath.Join(s.dir, pattern))
		for _, name := range parts {
			os.Remove(name)
		}
	}
	if d, err := os.Open(s.dir); err == nil {
		_ = d.Sync() // for the name of a new file. Not every system can do that
		d.Close()
	}
	return nil
}

func (s *Store) openFile() (err error) {
	s.chunks, err = os.OpenFile(filepath.Join(s.dir, ChunkFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	return err
}

// Begin notes what a sweep is going to run, and what became of the cases of earlier ones. It returns the seeds that the
// sweep leaves out: those that this build has run, or, if the sweep wants new seeds, those that any build has run.
func (s *Store) Begin(p Plan, newSeeds bool) (skip Ranges, err error) {
	cases := s.tryCases()
	// The nights need the order of the sweeps, even if the clock was set back or two begin in one second.
	began := max(time.Now().Unix(), s.began+1)
	if err := s.append(entry{Plan: &p, Began: began}); err != nil {
		return nil, err
	}
	for i := range cases {
		if err := s.append(entry{Case: &cases[i]}); err != nil {
			return nil, err
		}
	}
	if newSeeds {
		return s.seen(p.Scenario), nil
	}
	return s.Total(&p).done, nil
}

// Tonight returns what a plan has found this night. The findings of earlier nights do not count for
// Options.FindingsMax: while they are not fixed, they would end each night at once.
func (s *Store) Tonight(p Plan) []Finding {
	nights := s.nights()
	found := nights[len(nights)-1].sweeps[p.Scenario].worlds
	return slices.DeleteFunc(slices.Clone(s.Total(&p).Findings), func(f Finding) bool {
		return found[f.Signature] == 0
	})
}

func (s *Store) tryCases() (cases []triedCase) {
	for _, f := range s.Findings() {
		c, err := replay.Load(f.ReplayFile)
		if err != nil {
			continue // no case, no evidence
		}
		cases = append(cases, triedCase{f.Signature, NewSession(s.newRunner).Replay(c, sim.Config{}).State})
	}
	return cases
}

// AddChunk keeps a chunk, and a case for each kind of failure that has none. Total has the chunk once it is on the
// disk.
func (s *Store) AddChunk(c *Chunk) error {
	if err := s.append(entry{Chunk: c}); err != nil {
		return err
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel() // shrinking would delay the sweep
	return s.AddReplayFiles(ended, s.totalOf(c).Findings, 1)
}

// append writes a line and waits until it is on the disk.
func (s *Store) append(e entry) error {
	if s.failed != nil {
		return s.failed
	}
	line, err := e.encode()
	if err == nil {
		_, err = s.chunks.Write(line)
	}
	if err == nil {
		err = s.chunks.Sync()
	}
	if err != nil {
		s.failed = err
		return err
	}
	s.add(s.dir, e)
	if s.written += len(line); s.written < condenseEvery {
		return nil
	}
	s.written = 0
	s.failed = errors.Join(s.chunks.Close(), condense(s.dir), s.openFile())
	return s.failed
}

// AddReplayFiles writes a shrunk case for each finding. Once ctx has ended, it writes those that are missing, as they ran.
func (s *Store) AddReplayFiles(ctx context.Context, findings []Finding, workers int) error {
	errs := make([]error, len(findings))
	next := atomic.Int64{}
	var group sync.WaitGroup
	for range min(workers, len(findings)) {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(findings)); i = next.Add(1) - 1 {
				errs[i] = s.addCase(ctx, &findings[i])
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

func (s *Store) addCase(ctx context.Context, f *Finding) error {
	_, missing := os.Stat(f.ReplayFile)
	if f.ReplayFile == "" || missing == nil && ctx.Err() != nil {
		return nil
	}
	have, err := replay.Load(f.ReplayFile)
	if err == nil && have.Shrunk && have.Build == Build(have.Scenario) && have.Seed == f.Example.Seed {
		return nil
	}
	session := NewSession(s.newRunner)
	c, res, err := replay.Record(session, f.Example.Seed, sim.Config{Scenario: f.Example.Scenario})
	if err != nil || res.Signature() != f.Signature {
		f.ReplayFile = "" // a run that does not repeat makes no case
		return err
	}
	if short, _, err := session.Shrink(ctx, c); err == nil {
		c, res, _ = short.Replay(session, sim.Config{})
	}
	if missing == nil && ctx.Err() != nil {
		return nil // what there is may be shorter
	}
	c.Build, c.Shrunk = Build(c.Scenario), ctx.Err() == nil
	c.Comment = s.comment(session, c, &res)
	return c.Save(f.ReplayFile)
}

// Close closes the files and lets other processes have the directory.
func (s *Store) Close() error { return errors.Join(s.chunks.Close(), s.lock.Close()) }

// A CommentFunc returns the comment for a replay file. report.Comment is one.
type CommentFunc func(*Session, *replay.File, *sim.Result) string
